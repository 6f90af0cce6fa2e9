package replica

// Watch is what a Waiter waits for.
type Watch int

// What a Waiter waits for.
const (
	WatchHighWatermark Watch = iota // consumers and coordinators
	WatchEnd                        // followers
)

// Waiter is a long poll over many partitions.
type Waiter struct {
	watch Watch
	parts []*Partition
	c     chan struct{}
}

// NewWaiter returns a waiter over the non-nil partitions. It is signaled when the watched offset, the
// leadership or the ISR of any of them may have changed after this call, so read after creating it.
// The caller must close it.
func (m *Manager) NewWaiter(watch Watch, parts ...*Partition) *Waiter {
	w := &Waiter{watch: watch, c: make(chan struct{}, 1)}
	for _, p := range parts {
		if p != nil {
			w.parts = append(w.parts, p)
			p.waitersFor(watch).add(w.c, 0)
		}
	}
	return w
}

// C receives a value after something changed since the last receive. It is never closed.
func (w *Waiter) C() <-chan struct{} { return w.c }

// Close stops the signals.
func (w *Waiter) Close() {
	for _, p := range w.parts {
		p.waitersFor(w.watch).remove(w.c)
	}
	w.parts = nil
}

func (p *Partition) waitersFor(watch Watch) *waitSet {
	if watch == WatchEnd {
		return &p.waiters.end
	}
	return &p.waiters.highWatermark
}
