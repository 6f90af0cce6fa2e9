package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
)

// adoptInterval is how often Run checks for this broker's registration. The image that contains it
// arrives before the broker learns its epoch.
const adoptInterval = 20 * time.Millisecond

// Run fetches from leaders, changes ISRs, runs the loglets, checkpoints high watermarks and does the housekeeping until ctx
// ends; then it closes every log. An error means that this broker's storage can no longer be trusted.
// Call it only once.
func (m *Manager) Run(ctx context.Context) error {
	g, gctx := errgroup.WithContext(ctx)
	for _, run := range []func(context.Context) error{
		m.awaitFailure,
		m.runFetchers,
		m.runISR,
		m.runCheckpoints,
		m.runHousekeeping,
		repairHost{m}.run,
		m.runPageCache,
		m.runAdoption,
	} {
		g.Go(func() error { return run(gctx) })
	}
	if m.loglets != nil {
		g.Go(func() error { return m.loglets.Run(gctx) })
		g.Go(func() error { return m.runJoins(gctx) })
	}
	err := g.Wait()
	return errors.Join(err, m.close())
}

// Ready is closed once the partitions in this registration's first image are open. From
// then on, this broker can lead.
func (m *Manager) Ready() <-chan struct{} { return m.ready }

// runAdoption applies the current image once it is known to contain this broker's registration. From then
// on it reports the replicas that have no leader.
func (m *Manager) runAdoption(ctx context.Context) error {
	tick := time.NewTicker(adoptInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if m.adopt() {
			tick.Stop()
			m.leaderless.report(ctx) // first, so that the round that unfences this broker can also elect it
			close(m.ready)
			m.leaderless.run(ctx)
			return nil
		}
	}
}

func (m *Manager) adopt() (done bool) {
	m.take()
	defer m.give()
	if !m.adopted {
		m.reconcile(m.images.Current())
	}
	return m.adopted
}

// runPageCache fails every log if write-back fails. Only open logs give it work, so the commit log is open too.
func (m *Manager) runPageCache(ctx context.Context) error {
	if err := m.pages.Run(ctx); err != nil {
		m.committer.Load().Fail(err)
	}
	return nil
}

// runCheckpoints writes the high watermarks periodically.
func (m *Manager) runCheckpoints(ctx context.Context) error {
	tick := time.NewTicker(m.cfg.CheckpointInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			if err := m.checkpoint(); err != nil {
				return err
			}
		case <-m.doubts.stale:
			if err := m.doubts.save(); err != nil {
				return err
			}
		}
	}
}

// close writes the last checkpoint and closes every log. Images that come later
// are ignored.
func (m *Manager) close() error {
	m.take()
	defer m.give()
	m.closed = true
	err := m.checkpoint()
	var g errgroup.Group
	g.SetLimit(m.cfg.SyncParallel)
	for p := range m.partitions.Load().Values() {
		p.leave(nil)
		p.retire()
		g.Go(func() error {
			if err := p.log.Close(); err != nil && p.failure.Load() == nil {
				return fmt.Errorf("close %s: %w", p, err)
			}
			return nil
		})
	}
	err = errors.Join(err, g.Wait())
	committer := m.committer.Load()
	if committer == nil {
		return err
	}
	if cerr := committer.Close(); !m.storage.Load() {
		err = errors.Join(err, cerr) // after a disk failure it would only repeat that error
	}
	if err == nil && m.opened.Load() && !m.storage.Load() {
		return m.doubts.saveStopped()
	}
	return err
}
