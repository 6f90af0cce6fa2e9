// Package queue passes proposals to the goroutine that writes a log. Proposals accumulate
// while it waits for the disk, and it then writes them all with one sync, so 256 proposals
// in flight cost little more than one.
//
// A full queue refuses immediately (rule P6), so Put may be called from consensus.Group's
// Propose. [Budget] limits proposals until they have an outcome.
package queue

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
)

// Queue is a bounded queue with one reader. Every accepted item reaches the reader exactly
// once and in order, even if the queue is closed meanwhile. All methods may be called
// concurrently.
type Queue[T any] struct {
	size    int
	done    chan struct{} // closed when Run has returned
	busy    atomic.Int64  // when the current batch was handed out, in nanoseconds since created; 0 = idle
	created time.Time

	mu     sync.Mutex
	ready  sync.Cond // signaled when items or closed changes
	items  []T
	closed bool
}

// New returns a queue that grows on demand up to size items. The caller must call Run.
func New[T any](size int) *Queue[T] {
	q := &Queue[T]{size: max(size, 1), done: make(chan struct{}), created: time.Now()}
	q.ready.L = &q.mu
	return q
}

// Put adds an item, or refuses it with consensus.ErrOverloaded or
// consensus.ErrShuttingDown.
func (q *Queue[T]) Put(item T) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return consensus.ErrShuttingDown
	}
	if len(q.items) == q.size {
		return consensus.ErrOverloaded
	}
	q.items = append(q.items, item)
	q.ready.Signal()
	return nil
}

// Run calls handle with non-empty batches, oldest item first, until the queue is closed
// and empty. Call it once. The slice is valid only until handle returns.
func (q *Queue[T]) Run(handle func([]T)) {
	defer close(q.done)
	for batch := q.swap(nil); len(batch) > 0; batch = q.swap(batch[:0]) {
		q.busy.Store(int64(max(time.Since(q.created), 1)))
		handle(batch)
		q.busy.Store(0)
		clear(batch) // so that the items can be garbage collected
	}
}

// swap waits for items and exchanges them for an empty buffer. It returns no items once
// the queue is closed and drained.
func (q *Queue[T]) swap(empty []T) []T {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.items) == 0 && !q.closed {
		q.ready.Wait()
	}
	items := q.items
	q.items = empty
	return items
}

// Age returns how long the reader has spent on its current batch, or 0 if it is idle. It
// takes no lock, as consensus.Group's LoopAge requires.
func (q *Queue[T]) Age() time.Duration {
	since := q.busy.Load()
	if since == 0 {
		return 0
	}
	return time.Since(q.created) - time.Duration(since)
}

// Close refuses new items and waits until the queued ones are handled. It may be called
// more than once, but not from handle.
func (q *Queue[T]) Close() {
	q.mu.Lock()
	q.closed = true
	q.ready.Signal()
	q.mu.Unlock()
	<-q.done
}
