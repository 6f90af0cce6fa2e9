package housekeeping

import (
	"context"
	"sync"
)

// queue holds pending work, oldest first. Callers bound it by queuing each log at most once.
type queue[T any] struct {
	mu    sync.Mutex
	items []T
	kick  chan struct{} // capacity 1: items may not be empty
}

func newQueue[T any]() queue[T] { return queue[T]{kick: make(chan struct{}, 1)} }

func (q *queue[T]) push(item T) {
	q.mu.Lock()
	q.items = append(q.items, item)
	q.mu.Unlock()
	wake(q.kick)
}

// next waits for the oldest item, and returns false once ctx has ended. It wakes another worker if more
// items remain.
func (q *queue[T]) next(ctx context.Context) (item T, ok bool) {
	for !ok && ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-q.kick:
			item, ok = q.pop()
		}
	}
	return item, ok
}

func (q *queue[T]) pop() (item T, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.items) == 0 {
		return item, false
	}
	item, q.items[0] = q.items[0], item
	if q.items = q.items[1:]; len(q.items) > 0 {
		wake(q.kick)
	}
	return item, true
}

// take empties the queue.
func (q *queue[T]) take() (items []T) {
	q.mu.Lock()
	defer q.mu.Unlock()
	items, q.items = q.items, nil
	return items
}

// wake signals a channel of capacity 1 without blocking.
func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
