package replica

import (
	"sync"
	"sync/atomic"
)

// waitSet holds the goroutines waiting for one of a partition's offsets. Waking never blocks, because
// each channel has capacity 1.
//
// No wake-up is lost as long as a waiter registers before it checks the offset, and a writer stores
// the offset before it wakes.
type waitSet struct {
	count atomic.Int32 // len(set), so that an empty set needs no lock
	mu    sync.Mutex
	set   map[chan struct{}]int64 // the offset at which to wake each channel
}

// add registers c to be signaled once the offset reaches at.
func (w *waitSet) add(c chan struct{}, at int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.set == nil {
		w.set = map[chan struct{}]int64{}
	}
	w.set[c] = at
	w.count.Store(int32(len(w.set)))
}

func (w *waitSet) remove(c chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.set, c)
	w.count.Store(int32(len(w.set)))
}

// reached wakes the waiters for offsets up to this one.
func (w *waitSet) reached(offset int64) {
	if w.count.Load() == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for c, at := range w.set {
		if at <= offset {
			wake(c)
		}
	}
}

// all wakes every waiter, because something other than the offset changed.
func (w *waitSet) all() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for c := range w.set {
		wake(c)
	}
}

// wake signals a channel of capacity 1 without blocking.
func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
