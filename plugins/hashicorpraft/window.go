package hashicorpraft

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// The library's follower syncs each request by itself, so requests should wait at the leader, where they merge.
	// minInFlight keeps a follower nearby busy, and each requestGap of the round trip adds one.
	minInFlight = 2
	maxInFlight = 64
	requestGap  = time.Millisecond
	// tripMemory is how many heartbeats a round trip is remembered for.
	tripMemory = 256
)

// roundTrip is the shortest time that a recent heartbeat took. Queues and slow disks do not lengthen it.
type roundTrip struct {
	present, last time.Duration
	heartbeats    uint64
}

func (r *roundTrip) add(d time.Duration) {
	switch {
	case r.heartbeats == 0:
		r.present, r.last = d, d
	case r.heartbeats%tripMemory == 0:
		r.present, r.last = d, r.present
	}
	r.present, r.heartbeats = min(r.present, d), r.heartbeats+1
}

// inFlight returns how many requests may be unanswered.
func (r *roundTrip) inFlight() int {
	return int(min(minInFlight+min(r.present, r.last)/requestGap, maxInFlight))
}

// limitAfter narrows the window after a configuration. The library closes the connection as soon as it has sent a peer its
// removal, and a peer that can no longer answer an earlier request does not read the later ones.
func limitAfter(entries []*raft.Log, usual int) int {
	if slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type == raft.LogConfiguration }) {
		return minInFlight
	}
	return usual
}

// window counts a pipeline's unanswered requests.
type window struct {
	mu      sync.Mutex
	changed sync.Cond
	flying  int
	closed  bool
}

func newWindow() *window {
	w := &window{}
	w.changed.L = &w.mu
	return w
}

// sent waits until there is room for another request, which can then take all entries that have arrived meanwhile.
func (w *window) sent(limit int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.flying++; w.flying >= limit && !w.closed; {
		w.changed.Wait()
	}
}

func (w *window) answered() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.flying--
	w.changed.Broadcast()
}

func (w *window) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	w.changed.Broadcast()
}
