package objectstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc"
)

const (
	checkTimeout = 20 * time.Second
	// A store is checked rarely while its requests succeed, because services charge for each.
	checkInterval = 5 * time.Minute
	// After a failure, the pause between checks doubles from the first of these to the second.
	minCheckPause, maxCheckPause = time.Second, 16 * time.Second
)

// Monitor is a Store that counts the requests to another, and finds out why they fail.
type Monitor struct {
	store   Store
	log     *slog.Logger
	suspect chan struct{}
	state   atomic.Pointer[adminrpc.ObjectStore] // written by Run
	hazard  atomic.Pointer[Hazard]               // likewise
	written atomic.Pointer[string]               // the name of the latest upload

	seconds       *prometheus.HistogramVec
	errors, bytes *prometheus.CounterVec
	failing       prometheus.Gauge
}

// NewMonitor returns a monitor. If store is nil, only Run and State may be called.
func NewMonitor(store Store, log *slog.Logger, registry prometheus.Registerer) *Monitor {
	metrics, labels := promauto.With(registry), []string{"operation"}
	m := &Monitor{
		store: store, log: log.With("component", "tiering"), suspect: make(chan struct{}, 1),
		seconds: metrics.NewHistogramVec(prometheus.HistogramOpts{
			Name: "quorate_object_store_request_seconds", Help: "Duration of operations on the object store.", Buckets: prometheus.ExponentialBuckets(0.004, 4, 8),
		}, labels),
		errors:  metrics.NewCounterVec(prometheus.CounterOpts{Name: "quorate_object_store_errors_total", Help: "Operations on the object store that failed."}, labels),
		bytes:   metrics.NewCounterVec(prometheus.CounterOpts{Name: "quorate_object_store_bytes_total", Help: "Bytes written to the object store, or read from it."}, labels),
		failing: metrics.NewGauge(prometheus.GaugeOpts{Name: "quorate_object_store_failing", Help: "1 if the node's latest check of the object store failed."}),
	}
	if store != nil {
		m.state.Store(&adminrpc.ObjectStore{})
	}
	return m
}

// State returns the result of the latest check, or nil if there is no store.
func (m *Monitor) State() *adminrpc.ObjectStore { return m.state.Load() }

// Hazard implements Inspector with the result of the latest check.
func (m *Monitor) Hazard(context.Context) (_ Hazard, known bool) {
	h := m.hazard.Load()
	return *cmp.Or(h, &Hazard{}), h != nil
}

// inspect keeps the previous result while the store does not answer. Some services never do.
func (m *Monitor) inspect(ctx context.Context) {
	if h, known := HazardOf(ctx, m.store); known || m.hazard.Load() == nil {
		m.hazard.Store(&h)
	}
}

// Run checks the store immediately, periodically, and after failed requests. A failing store does not end it.
func (m *Monitor) Run(ctx context.Context) error {
	for pause := minCheckPause; m.store != nil && ctx.Err() == nil; {
		works := m.check(ctx)
		sleep.For(ctx, pause)
		pause = min(2*pause, maxCheckPause)
		if !works || len(m.suspect) > 0 {
			continue
		}
		select {
		case <-ctx.Done():
		case <-m.suspect:
		case <-time.After(checkInterval):
		}
		pause = minCheckPause
	}
	return nil
}

func (m *Monitor) check(ctx context.Context) (works bool) {
	select {
	case <-m.suspect:
	default:
	}
	checking, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	marks, err := m.identify(checking)
	if err == nil {
		m.inspect(checking)
		err = Check(checking, m.store)
	}
	switch worked := m.State().Error == ""; {
	case ctx.Err() != nil:
	case err != nil:
		m.state.Store(&adminrpc.ObjectStore{Marks: marks, Error: err.Error()})
		m.failing.Set(1)
		if worked {
			m.log.Error("cannot use the object store; tiered topics keep their new records on disk", "error", err)
		}
	default:
		m.state.Store(&adminrpc.ObjectStore{Marks: marks, Hazard: m.hazard.Load().Description})
		m.failing.Set(0)
		if !worked {
			m.log.Info("the object store works again")
		}
	}
	return err == nil
}

// identify returns the store's marks, or after an error those that it has had.
func (m *Monitor) identify(ctx context.Context) ([]string, error) {
	known := m.State().Marks
	if err := m.confirm(ctx); err != nil {
		return known, err
	}
	if len(known) > 0 { // it must not expire, and comes back if it is lost
		if err := m.store.Put(ctx, known[0], strings.NewReader(markNote)); err != nil {
			return known, err
		}
	}
	marks, err := Marks(ctx, m.store)
	if err != nil {
		return known, err
	}
	return marks, nil
}

// confirm returns an error unless the store still has its mark. An empty mount point, or a proxy that routes to another
// service, would otherwise look like a store that has lost its objects.
func (m *Monitor) confirm(ctx context.Context) error {
	known := m.State().Marks
	if len(known) == 0 {
		return nil
	}
	err := m.store.ReadAt(ctx, known[0], make([]byte, 1), 0)
	if name := m.written.Load(); name != nil && errors.Is(err, ErrNotFound) { // only the mark may be lost
		err = m.store.ReadAt(ctx, *name, make([]byte, 1), 0)
	}
	if errors.Is(err, ErrNotFound) {
		return fmt.Errorf("the object store lacks its mark %s, so it may not be the same store; check the mount or the proxy, or restart the node if the store was emptied", known[0])
	}
	return err
}

func (m *Monitor) observe(operation string, began time.Time, bytes int64, err error) error {
	m.seconds.WithLabelValues(operation).Observe(time.Since(began).Seconds())
	switch {
	case err == nil && bytes > 0:
		m.bytes.WithLabelValues(operation).Add(float64(bytes))
	case err != nil && !errors.Is(err, context.Canceled):
		m.errors.WithLabelValues(operation).Inc()
		select {
		case m.suspect <- struct{}{}:
		default:
		}
	}
	return err
}

type countingReader struct {
	io.Reader
	bytes int64
}

func (r *countingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.bytes += int64(n)
	return n, err
}

// Put implements Store.
func (m *Monitor) Put(ctx context.Context, name string, body io.Reader) error {
	began, counted := time.Now(), &countingReader{Reader: body}
	err := m.confirm(ctx)
	if err == nil {
		err = m.store.Put(ctx, name, counted)
	}
	if err == nil {
		m.written.Store(&name)
	}
	return m.observe("write", began, counted.bytes, err)
}

// ReadAt implements Store.
func (m *Monitor) ReadAt(ctx context.Context, name string, p []byte, offset int64) error {
	began := time.Now()
	err := m.store.ReadAt(ctx, name, p, offset)
	if errors.Is(err, ErrNotFound) {
		err = cmp.Or(m.confirm(ctx), err)
	}
	return m.observe("read", began, int64(len(p)), err)
}

// List implements Store.
func (m *Monitor) List(ctx context.Context, folder string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		began, failure, empty := time.Now(), error(nil), true
		for o, err := range m.store.List(ctx, folder) {
			failure, empty = err, false
			if err != nil || !yield(o, nil) {
				break
			}
		}
		if empty {
			failure = m.confirm(ctx)
		}
		if err := m.observe("list", began, 0, failure); err != nil {
			yield(Object{}, err)
		}
	}
}

// Delete implements Store.
func (m *Monitor) Delete(ctx context.Context, name string) error {
	return m.observe("delete", time.Now(), 0, m.store.Delete(ctx, name))
}

// AbortUploads implements Store.
func (m *Monitor) AbortUploads(ctx context.Context, folder string, before time.Time) error {
	return m.observe("abort", time.Now(), 0, m.store.AbortUploads(ctx, folder, before))
}
