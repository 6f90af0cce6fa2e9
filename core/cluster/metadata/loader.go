package metadata

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/logchecksum"
)

// Images provides the newest image. Loader implements it.
type Images interface {
	Current() *Image
}

// LoaderConfig holds a Loader's settings.
type LoaderConfig struct {
	// RetryPause is the time between attempts to read or save a snapshot while
	// the backend is not available. Default 100 ms.
	RetryPause time.Duration
	// Findings says whether the log is stopped, and receives the mismatches that the broker with BrokerID finds. If it
	// is nil, a mismatch ends Run.
	Findings *logchecksum.Registry
	BrokerID int32
}

// DefaultLoaderConfig returns the defaults.
func DefaultLoaderConfig() LoaderConfig {
	return LoaderConfig{RetryPause: 100 * time.Millisecond}
}

// Loader follows the metadata log: it installs the newest snapshot, replays every entry after it
// and publishes the images. It stores nothing on the broker's disk; a restart begins with the
// backend's snapshot again.
//
// One goroutine, in Run, owns the state. Current is an atomic load. AwaitIndex, Changed and Resolve
// refer to images that every publisher has seen already. All methods but OnImage may be called
// concurrently.
type Loader struct {
	client     consensus.Client
	group      consensus.GroupID
	cfg        LoaderConfig
	log        *slog.Logger
	publishers []publisher
	current    atomic.Pointer[Image]
	tail       *Tail
	trail      logchecksum.Trail
	refused    atomic.Uint64 // the lineage of a mismatch

	mu      sync.Mutex
	settled *Image        // the newest image that every publisher has seen
	changed chan struct{} // closed when settled is replaced
	ended   endedTerms
}

type publisher struct {
	name string
	call func(old, new *Image)
}

// NewLoader returns a loader for a group. Its image is empty until Run is called.
func NewLoader(client consensus.Client, group consensus.GroupID, cfg LoaderConfig, log *slog.Logger) *Loader {
	if cfg.RetryPause <= 0 {
		cfg.RetryPause = DefaultLoaderConfig().RetryPause
	}
	l := &Loader{
		client:  client,
		group:   group,
		cfg:     cfg,
		log:     log.With("component", "metadata"),
		settled: Empty(),
		changed: make(chan struct{}),
	}
	l.current.Store(l.settled)
	l.tail = newTail(l.settled)
	return l
}

// OnImage adds a publisher; call it before Run. Publishers are called in the order they were
// added, from the loader's goroutine, with the previous and the new image. They must not wait for a
// later image.
func (l *Loader) OnImage(name string, f func(old, new *Image)) {
	l.publishers = append(l.publishers, publisher{name, f})
}

// Current returns the newest image. Publishers may not have seen it yet.
func (l *Loader) Current() *Image { return l.current.Load() }

// Changed returns a channel that is closed at the next publication.
func (l *Loader) Changed() <-chan struct{} {
	_, changed := l.newest()
	return changed
}

func (l *Loader) newest() (*Image, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.settled, l.changed
}

// AwaitIndex returns once an image at or after that index is published and every
// publisher has seen it, or with ctx's error.
func (l *Loader) AwaitIndex(ctx context.Context, index uint64) error {
	for {
		img, changed := l.newest()
		if img.Index >= index {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("await metadata index %d: %w", index, ctx.Err())
		}
	}
}

// Run follows the log until ctx ends, and then returns nil. Any other return is final: the log is
// inconsistent, or the backend failed permanently. The broker must stop then, because its metadata
// would silently go stale. A log that is stopped keeps its last image, and does not end Run.
func (l *Loader) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return l.follow(ctx) })
	g.Go(func() error { return l.saveSnapshots(ctx) })
	return g.Wait()
}

func (l *Loader) follow(ctx context.Context) error {
	err := l.install(ctx)
	if errors.Is(err, consensus.ErrNoSnapshot) {
		err = nil
	}
	for err == nil && ctx.Err() == nil {
		err = l.client.Subscribe(ctx, l.group, l.Current().Index+1, l.apply)
		switch {
		case errors.Is(err, consensus.ErrCompacted):
			err = l.install(ctx)
		case errors.Is(err, errHandedOver):
			err = nil
		}
	}
	if errors.Is(err, errStopped) {
		<-ctx.Done()
	}
	return endOf(ctx, err)
}

// endOf returns nil if ctx ended, whatever error that caused.
func endOf(ctx context.Context, err error) error {
	select {
	case <-ctx.Done():
		return nil
	default:
		return fmt.Errorf("follow the metadata log: %w", err)
	}
}

// errHandedOver ends a subscription at the last entry that counts in a backend's log. The next
// subscription continues in the log that takes over.
var errHandedOver = errors.New("the metadata log has handed over")

// apply replays a batch of entries, up to a hand-over or a stop, and publishes the result. Each batch yields one
// image; the terms that end within it are tracked entry by entry.
func (l *Loader) apply(b consensus.Batch) error {
	if len(b.Entries) == 0 {
		return nil
	}
	old := l.Current()
	d, gate, index := NewDelta(old), old.Gate, old.Index
	var ended []consensus.Gate
	var end error
	for _, e := range b.Entries {
		last, before := gate, d.next.Switch.Step
		if end = l.applyNext(d, &gate, index, e); errors.Is(end, errStopped) {
			break
		} else if end != nil {
			return end
		}
		index = e.Index
		if gate.Term > last.Term {
			ended = append(ended, last)
		}
		if before != HandedOver && d.next.Switch.Step == HandedOver {
			end = errHandedOver
			break
		}
	}
	if index == old.Index {
		return end
	}
	img := d.Image(index, gate.Term, gate)
	l.tail.advance(img, b.Entries[:index-old.Index])
	l.publish(old, img, func() { l.ended.add(ended) })
	return end
}

// applyNext applies the entry after index. After errStopped nothing has changed.
func (l *Loader) applyNext(d *Delta, gate *consensus.Gate, index uint64, e consensus.Entry) error {
	if !l.mayApply(d.next.Lineage, index+1) {
		return errStopped
	}
	if e.Index != index+1 {
		return l.refuse(d.next.Lineage, d.next.blame(index+1, fmt.Errorf("entry %d was delivered after entry %d", e.Index, index)))
	}
	if err := d.Apply(gate, e); err != nil {
		return l.refuse(d.next.lineage(), fmt.Errorf("apply entry %d of term %d: %w", e.Index, e.Term, err))
	}
	l.leaveTrail(&d.next, e.Index, *gate)
	return nil
}

// publish makes img the current image, then notifies the publishers and finally the waiters. judge
// is called with the lock held, atomically with the change.
func (l *Loader) publish(old, img *Image, judge func()) {
	l.current.Store(img)
	for _, p := range l.publishers {
		p.call(old, img)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	judge()
	l.settled = img
	close(l.changed)
	l.changed = make(chan struct{})
}
