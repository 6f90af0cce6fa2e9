package repair

import (
	"cmp"
	"context"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/adminrpc"
)

const (
	// maxAttempts is how many replicas are repaired at a time.
	maxAttempts = 4
	// The pause after an attempt that left damage doubles between these. A slow attempt lengthens it.
	minPause, maxPause = 100 * time.Millisecond, 5 * time.Second
	// maxSkips limits the ranges that wait to be skipped in one replica.
	maxSkips = 64
)

// A Repairer keeps trying to repair every local replica that is damaged.
type Repairer struct {
	*shared
	spares *spareKeeper
	kick   chan struct{}

	mu    sync.Mutex
	cases map[ID]*repairCase
}

// A repairCase lasts from the discovery of damage until the replica is whole or gone.
type repairCase struct {
	running bool
	due     time.Time // zero if there is news since the last attempt began
	pause   time.Duration
	skips   []adminrpc.PartitionRange // for the next attempt only
	offers  []offer
	last    outcome
}

// Notice schedules a repair. It does not block.
func (r *Repairer) Notice(id ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cases[id] == nil {
		r.cases[id] = &repairCase{}
		r.metrics.damaged.Inc()
	}
	r.cases[id].due = time.Time{}
	r.wake()
}

func (r *Repairer) wake() {
	select {
	case r.kick <- struct{}{}:
	default:
	}
}

// Skip makes the next attempt discard whatever part of a range no replica has. It reports whether the partition is
// damaged here.
func (r *Repairer) Skip(offsets adminrpc.PartitionRange) bool {
	for _, own := range r.damaged() {
		if own.Topic == offsets.Topic && own.ID.Partition == offsets.Partition {
			return r.retry(own.ID, offsets)
		}
	}
	return false
}

// retry discards the outcome of the last attempt, and schedules another.
func (r *Repairer) retry(id ID, skips ...adminrpc.PartitionRange) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.cases[id]
	if c == nil || len(c.skips) >= maxSkips {
		return false
	}
	c.skips, c.due, c.last.left = append(c.skips, skips...), time.Time{}, nil
	r.wake()
	return true
}

func (r *Repairer) run(ctx context.Context) {
	var attempts sync.WaitGroup
	defer attempts.Wait()
	for ctx.Err() == nil {
		var due <-chan time.Time
		if wait, ok := r.startDue(ctx, &attempts); ok {
			due = time.After(wait)
		}
		select {
		case <-ctx.Done():
		case <-r.kick:
		case <-due:
		}
	}
}

// startDue starts attempts, the longest due first, and returns the time until the next one if there is room for it.
func (r *Repairer) startDue(ctx context.Context, attempts *sync.WaitGroup) (wait time.Duration, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	idle := slices.DeleteFunc(slices.Collect(maps.Keys(r.cases)), func(id ID) bool { return r.cases[id].running })
	slices.SortFunc(idle, func(a, b ID) int { return cmp.Or(r.cases[a].due.Compare(r.cases[b].due), a.compare(b)) })
	now, running := time.Now(), len(r.cases)-len(idle)
	for _, id := range idle[:min(len(idle), maxAttempts-running)] {
		c := r.cases[id]
		if c.due.After(now) {
			return c.due.Sub(now), true
		}
		a := &attempt{shared: r.shared, skips: c.skips, spares: c.spares(), previous: c.last}
		c.running, c.due, c.skips = true, now, nil
		attempts.Go(func() { r.finish(id, a.run(ctx, id)) })
	}
	return 0, false
}

func (r *Repairer) finish(id ID, o outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.wake()
	c := r.cases[id]
	c.running, c.last, c.pause = false, o, min(max(2*c.pause, minPause), maxPause)
	switch {
	case c.due.IsZero():
		c.last.left = nil
	case o.whole:
		r.metrics.repaired.Inc()
		delete(r.cases, id)
	case o.gone:
		delete(r.cases, id)
	default:
		c.due = time.Now().Add(max(c.pause, 3*time.Since(c.due)))
	}
}

// damaged returns the replicas that have a case, in order.
func (r *Repairer) damaged() (replicas []Replica) {
	r.mu.Lock()
	ids := slices.SortedFunc(maps.Keys(r.cases), ID.compare)
	r.mu.Unlock()
	for _, id := range ids {
		if own, ok := r.broker.Replica(id); ok {
			replicas = append(replicas, own)
		}
	}
	return replicas
}

func (r *Repairer) lastOutcome(id ID) outcome {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.cases[id]; c != nil {
		return c.last
	}
	return outcome{}
}

// List returns the damage in a topic, or in all if the name is empty.
func (r *Repairer) List(topic string) (all []adminrpc.Damage) {
	for _, own := range r.damaged() {
		if topic != "" && topic != own.Topic {
			continue
		}
		last := r.lastOutcome(own.ID)
		for _, d := range own.Log.Damage() {
			out := r.describe(own, d)
			switch {
			case !slices.Contains(last.left, d), last.interrupted > 0 && last.interrupted <= quietInterruptions:
			case last.obstacle == "":
				out.State = adminrpc.NoCopy
			default:
				out.State, out.Obstacle = adminrpc.Waiting, last.obstacle
			}
			all = append(all, out)
		}
	}
	return all
}

// Lost returns the damage that caused a read's error, if no replica has a good copy of it.
func (r *Repairer) Lost(id ID, cause *log.CorruptError) (log.Damage, bool) {
	last := r.lastOutcome(id)
	for _, d := range last.left {
		if d.File == cause.File && d.Position == cause.Offset {
			return d, last.obstacle == ""
		}
	}
	return log.Damage{}, false
}

func (s *shared) describe(own Replica, d log.Damage) adminrpc.Damage {
	return adminrpc.Damage{
		Topic: own.Topic, Partition: own.ID.Partition, First: d.From, Last: d.To - 1,
		Broker: s.cfg.BrokerID, File: filepath.Base(d.File), Position: d.Position, Reason: d.Reason, State: adminrpc.Repairing,
	}
}
