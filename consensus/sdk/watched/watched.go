// Package watched provides values whose readers can wait for the next change, as
// consensus.Group requires for leadership, the commit index and snapshot requests.
// Notification is level-triggered: a waiter reads the latest value and may miss
// intermediate ones.
package watched

import "sync"

// Value is a value whose changes can be awaited. The zero Value holds the zero T. All methods may be called
// concurrently, and none blocks.
type Value[T comparable] struct {
	mu      sync.Mutex
	value   T
	changed chan struct{} // nil until the first Get after a change
}

// Get returns the value and a channel that is closed when it changes.
func (v *Value[T]) Get() (T, <-chan struct{}) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.changed == nil {
		v.changed = make(chan struct{})
	}
	return v.value, v.changed
}

// Set stores the value, and wakes waiters if it changed.
func (v *Value[T]) Set(value T) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if value == v.value {
		return
	}
	v.value = value
	v.wakeLocked()
}

// Wake wakes waiters without changing the value, for use at shutdown.
func (v *Value[T]) Wake() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.wakeLocked()
}

func (v *Value[T]) wakeLocked() {
	if v.changed != nil {
		close(v.changed)
		v.changed = nil
	}
}
