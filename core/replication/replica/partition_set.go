package replica

import (
	"maps"
	"sync"
)

// partitionSet holds partitions with pending work. It contains each at most once, which bounds its
// size.
type partitionSet[T comparable] struct {
	mu   sync.Mutex
	set  map[T]struct{}
	kick chan struct{} // signaled by add
}

func newPartitionSet[T comparable]() *partitionSet[T] {
	return &partitionSet[T]{set: map[T]struct{}{}, kick: make(chan struct{}, 1)}
}

func (s *partitionSet[T]) add(p T) {
	s.keep(p)
	wake(s.kick)
}

// keep is like add, but does not signal kick.
func (s *partitionSet[T]) keep(p T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.set[p] = struct{}{}
}

func (s *partitionSet[T]) empty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.set) == 0
}

// peek returns a copy of the set.
func (s *partitionSet[T]) peek() map[T]struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.set)
}

// take empties the set.
func (s *partitionSet[T]) take() map[T]struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.set) == 0 {
		return nil
	}
	taken := s.set
	s.set = map[T]struct{}{}
	return taken
}
