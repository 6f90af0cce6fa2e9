package replica

import (
	"slices"
	"sync"
	"sync/atomic"
)

// subscribers holds the entries of watchlists that wait for a partition's next change. A notification ends
// the subscription, so a busy partition does not keep notifying abandoned sessions.
//
// No change is missed as long as a reader subscribes before it reads, and a writer notifies after it writes.
type subscribers struct {
	count   atomic.Int32 // len(entries), so that an empty set needs no lock
	mu      sync.Mutex
	entries []*Watched
}

func (s *subscribers) add(w *Watched) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !w.subscribed {
		w.subscribed, s.entries = true, append(s.entries, w)
		s.count.Store(int32(len(s.entries)))
	}
}

func (s *subscribers) remove(w *Watched) {
	s.drop(func(other *Watched) bool { return other == w })
}

// notifyAll wakes every reader.
func (s *subscribers) notifyAll() {
	s.drop(func(w *Watched) bool {
		w.Touch()
		return true
	})
}

// notifyFollowers wakes only the followers, after a change that consumers cannot see.
func (s *subscribers) notifyFollowers() {
	s.drop(func(w *Watched) bool {
		if w.follower {
			w.Touch()
		}
		return w.follower
	})
}

// drop ends the subscriptions that match.
func (s *subscribers) drop(match func(*Watched) bool) {
	if s.count.Load() == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.entries = slices.DeleteFunc(s.entries, func(w *Watched) bool {
		w.subscribed = !match(w)
		return !w.subscribed
	})
	s.count.Store(int32(len(s.entries)))
}
