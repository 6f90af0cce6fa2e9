// Package shim provides a simulated broker's replacements for the locks of package sync.
//
// The clock of testing/synctest stands still while a goroutine waits for a sync.Mutex, so a slow
// disk under a contended lock would hang the simulation. The locks here wait on a sync.Cond,
// which lets time pass. They are also where the goroutines of a paused broker stop.
package shim

import (
	"os"
	"sync"
)

// Mutex replaces sync.Mutex.
type Mutex = RWMutex

// RWMutex replaces sync.RWMutex. As in the original, a waiting writer blocks new readers.
type RWMutex struct {
	mu       sync.Mutex
	released sync.Cond
	locked   bool // a writer holds the lock, or waits only for readers
	readers  int
}

// Lock locks m for writing.
func (m *RWMutex) Lock() {
	Yield()
	m.mu.Lock()
	defer m.mu.Unlock()
	for m.locked {
		m.wait()
	}
	m.locked = true
	for m.readers > 0 {
		m.wait()
	}
}

// TryLock locks m for writing if it is free, and reports whether it did.
func (m *RWMutex) TryLock() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.locked || m.readers > 0 {
		return false
	}
	m.locked = true
	return true
}

// Unlock undoes Lock.
func (m *RWMutex) Unlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.locked {
		panic("unlock of unlocked mutex")
	}
	m.locked = false
	m.released.Broadcast()
}

// RLock locks m for reading.
func (m *RWMutex) RLock() {
	Yield()
	m.mu.Lock()
	defer m.mu.Unlock()
	for m.locked {
		m.wait()
	}
	m.readers++
}

// RUnlock undoes RLock.
func (m *RWMutex) RUnlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.readers--
	m.released.Broadcast()
}

func (m *RWMutex) wait() {
	if m.released.L == nil {
		m.released.L = &m.mu
	}
	m.released.Wait()
}

// RemovedVariable is the environment variable that names a guard to run the broker without.
const RemovedVariable = "SIM_REMOVED_GUARD"

var removed = os.Getenv(RemovedVariable)

// Removed reports whether a guard is switched off.
func Removed(guard string) bool { return guard == removed }

// InPlaceBytes is the size from which appends are written once, or 0 for the broker's own. Change it only between runs.
var InPlaceBytes int64

// InPlaceBytesOr returns InPlaceBytes if that is set.
func InPlaceBytesOr(usual int64) int64 {
	if InPlaceBytes > 0 {
		return InPlaceBytes
	}
	return usual
}
