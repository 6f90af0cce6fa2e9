package coordinator

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// Shards holds every shard of one internal topic.
type Shards[M Machine] struct {
	cfg        Config
	source     Source
	newMachine func(*Timers) M
	log        *slog.Logger

	mu        sync.Mutex
	shards    map[int32]*Shard[M]
	unstarted []*Shard[M]   // not running yet
	added     chan struct{} // signals that unstarted is not empty
	finished  bool          // Run has ended
}

// NewShards registers with the source and starts nothing. newMachine creates an empty
// machine for each leadership.
func NewShards[M Machine](cfg Config, source Source, newMachine func(*Timers) M, log *slog.Logger) *Shards[M] {
	s := &Shards[M]{
		cfg:        cfg,
		source:     source,
		newMachine: newMachine,
		log:        log,
		shards:     map[int32]*Shard[M]{},
		added:      make(chan struct{}, 1),
	}
	source.OnLeadership(s.lead)
	return s
}

// Run serves the partitions that this broker leads until ctx ends.
func (s *Shards[M]) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		for _, shard := range s.takeUnstarted() {
			running.Go(func() { shard.Run(ctx) })
		}
		select {
		case <-s.added:
		case <-ctx.Done():
			s.finish()
			return nil
		}
	}
}

// Submit hands an event to the shard of a partition. It does not block.
func (s *Shards[M]) Submit(partition int32, ev Event[M]) {
	s.mu.Lock()
	shard := s.shards[partition]
	s.mu.Unlock()
	if shard == nil {
		ev.Refuse(ErrNotCoordinator)
		return
	}
	shard.Submit(ev)
}

// tenure returns a channel that is closed when this broker stops leading a partition, or nil if it does not lead it.
func (s *Shards[M]) tenure(partition int32) <-chan struct{} {
	s.mu.Lock()
	shard := s.shards[partition]
	s.mu.Unlock()
	if shard == nil {
		return nil
	}
	if ended := shard.tenure.Load(); ended != nil {
		return *ended
	}
	return nil
}

// Partitions returns the partitions that this broker leads or has led.
func (s *Shards[M]) Partitions() []int32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	partitions := make([]int32, 0, len(s.shards))
	for p := range s.shards {
		partitions = append(partitions, p)
	}
	return partitions
}

// OldestStep returns the longest time for which a shard has been busy without returning to its mailbox.
func (s *Shards[M]) OldestStep() (oldest time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, shard := range s.shards {
		oldest = max(oldest, shard.step.Age())
	}
	return oldest
}

func (s *Shards[M]) lead(partition int32, leader bool, epoch int32) {
	if shard := s.shard(partition, leader); shard != nil {
		shard.Lead(leader, epoch)
	}
}

// shard returns the shard of a partition, creating it if create is set.
func (s *Shards[M]) shard(partition int32, create bool) *Shard[M] {
	s.mu.Lock()
	defer s.mu.Unlock()
	shard := s.shards[partition]
	if shard != nil || !create || s.finished {
		return shard
	}
	shard = newShard(s.cfg, partition, s.source, s.newMachine, s.log)
	s.shards[partition] = shard
	s.unstarted = append(s.unstarted, shard)
	select {
	case s.added <- struct{}{}:
	default: // a signal is already pending
	}
	return shard
}

func (s *Shards[M]) takeUnstarted() []*Shard[M] {
	s.mu.Lock()
	defer s.mu.Unlock()
	unstarted := s.unstarted
	s.unstarted = nil
	return unstarted
}

// finish refuses the events waiting in shards that never ran.
func (s *Shards[M]) finish() {
	s.mu.Lock()
	s.finished = true
	unstarted := s.unstarted
	s.unstarted = nil
	s.mu.Unlock()
	for _, shard := range unstarted {
		shard.stop()
	}
}
