package replica

import (
	"sync"
	"time"
)

// A Watchlist tells a fetch session (KIP-227) which of its partitions have to be read, so that a fetch
// does not visit idle partitions.
//
// A fetch calls Take, passes the entries to Manager.Fetch in their ReadRequests, and calls Finish. An entry
// is taken by every fetch until one finds the partition idle, and then not until the partition changes.
// The methods of a list and its entries must not be called concurrently.
type Watchlist struct {
	signal chan struct{} // capacity 1: changed is not empty
	taken  []*Watched    // by the current fetch

	mu      sync.Mutex // taken after a partition's locks
	changed []*Watched
	fetched time.Time // when the last fetch began
}

// Watched is one partition of a Watchlist.
type Watched struct {
	// Tag is the value that was passed to Add.
	Tag  any
	list *Watchlist

	// These belong to the list's owner.
	partition *localReplica // nil until it has been read
	follower  bool          // the reader is a follower
	taken     bool          // by the current fetch
	quiet     bool          // the current fetch found nothing to do

	subscribed bool // guarded by the partition's subscribers.mu

	// Guarded by list.mu.
	queued, removed bool
	idle            bool      // the last fetch found nothing to do, and nothing has changed since
	idleUntil       time.Time // the last fetch before idle ended
}

// NewWatchlist returns an empty list.
func NewWatchlist() *Watchlist { return &Watchlist{signal: make(chan struct{}, 1)} }

// Add returns a new entry, which the next Take includes. The caller must remove it eventually.
func (l *Watchlist) Add(tag any) *Watched {
	w := &Watched{Tag: tag, list: l}
	w.Touch()
	return w
}

// Take returns the entries that have to be read, except those that the current fetch already has.
// The result is valid until Finish.
func (l *Watchlist) Take() []*Watched {
	had := len(l.taken)
	for _, w := range l.takeChanged() {
		if w.quiet = false; !w.taken {
			w.taken, l.taken = true, append(l.taken, w)
		} else if w.partition != nil {
			w.partition.subscribers.add(w) // the fetch is about to read it again
		}
	}
	return l.taken[had:len(l.taken):len(l.taken)]
}

func (l *Watchlist) takeChanged() []*Watched {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-l.signal:
	default:
	}
	changed := l.changed[:0]
	for _, w := range l.changed {
		if w.queued = false; !w.removed {
			changed = append(changed, w)
		}
	}
	l.changed = nil
	return changed
}

// Finish ends a fetch.
func (l *Watchlist) Finish() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.taken {
		if w.taken = false; w.quiet {
			w.idle = !w.queued && !w.removed
		} else {
			w.enqueue()
		}
	}
	l.taken = nil
}

// Changed is signaled when Take has new entries. It is for a reader that does not use Manager.Fetch, as are Idle and
// Partition.Watch.
func (l *Watchlist) Changed() <-chan struct{} { return l.signal }

// Idle makes later fetches leave the entry out until it changes.
func (w *Watched) Idle() { w.quiet = true }

// Watch touches w at the partition's next change that a consumer can see. Read the partition afterwards.
func (p *Partition) Watch(w *Watched) { w.watch(&p.localReplica, false) }

// begin records that the reader has repeated the positions of all idle entries.
func (l *Watchlist) begin(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fetched = now
}

// Touch makes the next Take include the entry.
func (w *Watched) Touch() {
	w.list.mu.Lock()
	w.enqueue()
	w.list.mu.Unlock()
	wake(w.list.signal)
}

// Remove takes the entry off its list permanently.
func (w *Watched) Remove() {
	w.watch(nil, false)
	w.Tag = nil
	w.list.mu.Lock()
	defer w.list.mu.Unlock()
	w.endIdle()
	w.removed = true
}

// enqueue adds the entry to changed. The caller holds list.mu.
func (w *Watched) enqueue() {
	w.endIdle()
	if !w.queued && !w.removed {
		w.queued, w.list.changed = true, append(w.list.changed, w)
	}
}

func (w *Watched) endIdle() {
	if w.idle {
		w.idle, w.idleUntil = false, w.list.fetched
	}
}

// watch subscribes to the next change of a partition, or of none. Read the partition afterwards.
func (w *Watched) watch(p *localReplica, follower bool) {
	if w.partition != nil && (w.partition != p || w.follower != follower) {
		w.partition.subscribers.remove(w)
		w.partition = nil
	}
	if p == nil {
		return
	}
	if w.partition == nil {
		w.partition, w.follower = p, follower
	}
	p.subscribers.add(w)
}

// presence makes an entry an isr.Presence.
type presence Watched

func (p *presence) CaughtUp() time.Time {
	p.list.mu.Lock()
	defer p.list.mu.Unlock()
	if p.idle {
		return p.list.fetched
	}
	return p.idleUntil
}
