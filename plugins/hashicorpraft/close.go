package hashicorpraft

import (
	"context"
	"errors"
	"time"
)

// Close stops the group after answering the proposals in flight. A leader without a quorum
// answers them when its lease expires.
func (g *group) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*g.b.cfg.Timing.ElectionTimeout)
	defer cancel()
	return g.close(ctx)
}

func (g *group) close(ctx context.Context) error {
	g.closing.Do(func() { g.closeErr = g.closeOnce(ctx) })
	return g.closeErr
}

func (g *group) closeOnce(ctx context.Context) error {
	g.leadership.close()
	g.commit.Wake()
	g.running.Go(g.proposer.queue.Close) // waits for submit, which the library may block until it shuts down

	select {
	case <-g.proposer.completed:
	case <-ctx.Done():
	case <-time.After(4 * g.b.cfg.Timing.ElectionTimeout): // the library may never answer; see abandon
	}
	close(g.transport.stopping)
	g.transport.layer.withdraw()
	err := g.shutDown()
	g.transport.CloseStreams()
	close(g.stopWatch)
	g.running.Wait()
	g.proposer.abandon()
	err = errors.Join(err, g.transport.Close(), g.closeFiles())
	g.b.groups.Forget(g.spec.ID, g)
	return err
}

// shutDown stops the library. The library waits for unresponsive peers, so all connections
// are closed after one election timeout.
func (g *group) shutDown() error {
	down := make(chan error, 1)
	go func() { down <- g.raft.Shutdown().Error() }()
	select {
	case err := <-down:
		return err
	case <-time.After(g.b.cfg.Timing.ElectionTimeout):
	}
	g.transport.layer.cut()
	return <-down
}

func (g *group) closeFiles() error {
	if g.store == nil {
		return nil
	}
	return g.store.wal.Close()
}
