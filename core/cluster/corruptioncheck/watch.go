// Package corruptioncheck compares the checksums of a broker's logs with those of its peers, and sees to it that a stop
// reaches every replica and survives a restart.
//
// An entry's own checksum shows nothing until that entry arrives, and nothing at all if two leaders each have followers.
// The comparison covers both. It goes from broker to broker, and needs neither a controller nor the backend.
package corruptioncheck

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// interval is the time between two comparisons with a peer, while a log grows.
const interval = 500 * time.Millisecond

// Metadata is the part of a metadata.Loader that a Watch uses.
type Metadata interface {
	Current() *metadata.Image
	Lineage() logchecksum.Lineage
	Trail() *logchecksum.Trail
}

// Config connects a Watch to its broker. None of the functions may block.
type Config struct {
	BrokerID int32
	// Findings was loaded from File.
	Findings *logchecksum.Registry
	File     File
	Metadata Metadata
	// Backend returns the name of the metadata log's backend, and Members its members.
	Backend func() string
	Members func() consensus.Membership
	// Loglets returns the trails of this broker's members of loglets.
	Loglets func() map[consensus.GroupID]*logchecksum.Trail
	// Halt is called, repeatedly, once the metadata log is stopped.
	Halt  func()
	Peers interbroker.Caller
}

// A Watch looks after one broker's findings. Its methods are safe for concurrent use.
type Watch struct {
	cfg         Config
	log         *slog.Logger
	comparisons *prometheus.CounterVec
	loaded      *logchecksum.Findings // what the file held at the start
}

// New returns a watch that answers its call among calls. It starts nothing.
func New(cfg Config, calls interbroker.Calls, log *slog.Logger, reg prometheus.Registerer) *Watch {
	w := &Watch{cfg: cfg, log: log.With("component", "checksum"), loaded: cfg.Findings.Current()}
	interbroker.Handle(calls, compareCall, w.answer)
	w.register(reg)
	return w
}

// Run works until ctx ends, and returns nil.
func (w *Watch) Run(ctx context.Context) error {
	var g errgroup.Group
	g.Go(func() error { return w.enforce(ctx) })
	g.Go(func() error { return w.keep(ctx) })
	g.Go(func() error { return newExchange(w).run(ctx) })
	return g.Wait()
}

// stops returns the stops that are in force.
func (w *Watch) stops() []logchecksum.Stop {
	lineage := w.cfg.Metadata.Lineage()
	return slices.DeleteFunc(slices.Clone(w.cfg.Findings.Current().Stops), func(s logchecksum.Stop) bool { return s.Lineage != lineage })
}

// Stopped describes the stops that are in force.
func (w *Watch) Stopped() (logs []adminrpc.StoppedLog) {
	for _, s := range w.stops() {
		l := adminrpc.StoppedLog{Backend: s.Backend, Index: s.Index, Broker: s.Broker, Reason: s.Reason}
		if s.Group != consensus.Metadata {
			l.Loglet = uint64(s.Group)
		}
		logs = append(logs, l)
	}
	return logs
}

// enforce announces stops, halts the metadata log, and drops the findings that the operator has dealt with.
func (w *Watch) enforce(ctx context.Context) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	var announced []logchecksum.Stop
	for {
		changed := w.cfg.Findings.Changed()
		w.prune(w.cfg.Metadata.Current())
		stops := w.stops()
		for _, s := range stops {
			if s.Group == consensus.Metadata {
				w.cfg.Halt()
			}
			if !slices.Contains(announced, s) {
				w.log.Error("log stopped: its replicas differ; see docs/operations/repair.md",
					"log", kindOf(s.Group), "group", uint64(s.Group), "backend", s.Backend, "index", s.Index, "found_by", s.Broker, "reason", s.Reason)
			}
		}
		announced = stops
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-tick.C:
		}
	}
}

// prune drops the findings that img shows to be over. It may be an old image that is being replayed.
func (w *Watch) prune(img *metadata.Image) {
	if img.Lineage == 0 {
		return
	}
	w.cfg.Findings.Drop(func(s logchecksum.Stop) bool {
		return s.Lineage != img.Lineage || removed(img, s.Group)
	}, func(s logchecksum.Suspect) bool {
		p := img.Partition(s.Topic, s.Partition)
		settled := p == nil || !slices.Contains(p.Replicas, w.cfg.BrokerID) || slices.Contains(p.ISR, w.cfg.BrokerID)
		return settled && (s.Lineage != img.Lineage || removed(img, s.Group))
	})
}

// removed reports whether a group is a loglet that has existed, and no longer does.
func removed(img *metadata.Image, g consensus.GroupID) bool {
	_, exists := img.Loglet(g)
	return !exists && g >= metadata.FirstLoglet && g < img.NextLoglet()
}

// keep writes the findings to the file whenever they change. It has its own goroutine, because the disk may hang.
func (w *Watch) keep(ctx context.Context) error {
	const retryPause = 10 * interval
	for saved := w.loaded; ; {
		changed, ending := w.cfg.Findings.Changed(), ctx.Err() != nil
		var retry <-chan time.Time
		if now := w.cfg.Findings.Current(); now != saved {
			if err := w.cfg.File.save(now); err != nil {
				w.log.Error("cannot record a stopped log; after a restart this node relies on its peers to know of it", "error", err)
				retry = time.After(retryPause)
			} else {
				saved = now
			}
		}
		if ending {
			return nil //nolint:nilerr // the end of ctx is a stop, not a failure
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-retry:
		}
	}
}
