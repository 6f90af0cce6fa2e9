package replica

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"
)

// syncer runs the syncs that flushers request, a bounded number at a time. Requests that arrive during
// a sync share one further sync. The queue holds each flusher at most once.
type syncer struct {
	mu    sync.Mutex
	queue []*flusher
	kick  chan struct{} // signaled by push
}

func newSyncer() *syncer { return &syncer{kick: make(chan struct{}, 1)} }

// add requests a sync up to at least the log's current end.
func (s *syncer) add(p *flusher) {
	p.dirty.Store(true)
	if p.queued.CompareAndSwap(false, true) {
		s.push(p)
	}
}

func (s *syncer) push(p *flusher) {
	s.mu.Lock()
	s.queue = append(s.queue, p)
	s.mu.Unlock()
	wake(s.kick)
}

// pop returns the oldest request, or nil. It wakes another worker if more remain.
func (s *syncer) pop() *flusher {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) == 0 {
		return nil
	}
	p := s.queue[0]
	s.queue[0] = nil
	s.queue = s.queue[1:]
	if len(s.queue) > 0 {
		wake(s.kick)
	}
	return p
}

// run starts the workers in g.
func (s *syncer) run(ctx context.Context, g *errgroup.Group, workers int) {
	for range workers {
		g.Go(func() error {
			for {
				select {
				case <-ctx.Done():
					return nil
				case <-s.kick:
				}
				for p := s.pop(); p != nil && ctx.Err() == nil; p = s.pop() {
					s.sync(ctx, p)
				}
			}
		})
	}
}

// sync runs one round for one partition.
func (s *syncer) sync(ctx context.Context, p *flusher) {
	p.dirty.Store(false)
	p.syncLog(ctx)
	if p.dirty.Load() {
		s.push(p) // requeue at the back
		return
	}
	p.queued.Store(false)
	if p.dirty.Load() && p.queued.CompareAndSwap(false, true) {
		s.push(p)
	}
}
