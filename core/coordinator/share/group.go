package share

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
)

// group holds the queues of one share group on this broker. It exists while it has sessions, or its writer or a
// courier runs.
type group struct {
	id   string
	m    *Manager
	uses int // guarded by m.mu

	mu       sync.Mutex // never held during I/O; taken before m.mu
	queues   map[statestore.Key]*queue
	unloaded map[*queue]struct{}
	unsaved  map[*queue]struct{}
	writing  bool
	written  chan struct{} // closed and replaced when a save has ended
}

func newGroup(m *Manager, id string) *group {
	return &group{
		id: id, m: m, queues: map[statestore.Key]*queue{}, unloaded: map[*queue]struct{}{}, unsaved: map[*queue]struct{}{},
		written: make(chan struct{}),
	}
}

func (g *group) settings() Settings { return g.m.cfg.Settings(g.id) }

var (
	errNotLeader = protocol.Errorf(protocol.NotLeaderOrFollower, "this broker does not lead the partition")
	errFenced    = protocol.Errorf(protocol.NotLeaderOrFollower, "the partition has a new leader, or the group's offsets were reset or deleted")
	errUnsaved   = protocol.Errorf(protocol.CoordinatorNotAvailable, "the group's coordinator has not stored the change in time; it may still take effect")
	errUnused    = errors.New("the queue is no longer used")
)

// leading returns the queue of a partition that this broker leads, which is nil if there is none and create is false.
// The caller holds mu.
func (g *group) leading(key statestore.Key, create bool) (*queue, error) {
	source, err := g.m.replicas(key.Topic, key.Partition)
	q := g.queues[key]
	if q != nil && (err != nil || source != q.source || !q.leads()) {
		g.drop(q, errNotLeader)
		q = nil
	}
	if q != nil || err != nil {
		return q, err
	}
	s := source.State()
	if !s.Leader {
		return nil, errNotLeader
	}
	if create {
		q = newQueue(g, key, source, s.LeaderEpoch)
		g.queues[key], g.unloaded[q] = q, struct{}{}
		g.m.metrics.queues.Inc()
	}
	return q, nil
}

// drop forgets a queue with its locks and unsaved changes. The caller holds mu.
func (g *group) drop(q *queue, why error) {
	if q.err != nil {
		return
	}
	q.err = why
	delete(g.queues, q.key)
	delete(g.unloaded, q)
	delete(g.unsaved, q)
	g.m.metrics.queues.Dec()
	if q.timer != nil {
		q.timer.Stop()
	}
	if q.loaded { // a load that fails is tried again by the next fetch, not at once
		q.wake()
	}
	if q.saved != q.changes {
		g.announce()
	}
}

// dropIfUnused makes the next use load the queue again, and so see a reset of its offsets. The caller holds mu.
func (g *group) dropIfUnused(q *queue) {
	if q.unused() {
		g.drop(q, errUnused)
	}
}

func (g *group) announce() {
	close(g.written)
	g.written = make(chan struct{})
}

// change is a state of a queue that has to be stored before a request is answered.
type change struct {
	queue *queue
	count uint64
}

// saveWait is how long a request waits for the coordinator. It covers a failover, and is below the clients' timeouts.
const saveWait = 15 * time.Second

// await returns nil once c is stored.
func (g *group) await(ctx context.Context, c change, deadline time.Time) error {
	var timeout <-chan time.Time
	for {
		g.mu.Lock()
		saved, err, written := c.queue.saved >= c.count, c.queue.err, g.written
		g.mu.Unlock()
		if saved {
			return nil
		}
		if err != nil {
			return err
		}
		if timeout == nil {
			timeout = time.After(time.Until(deadline))
		}
		select {
		case <-written:
		case <-timeout:
			return errUnsaved
		case <-ctx.Done():
			return errUnsaved
		}
	}
}
