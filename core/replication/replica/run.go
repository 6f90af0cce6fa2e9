package replica

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/clustertime"
)

// Run fetches from leaders, changes ISRs, runs the loglets, checkpoints high watermarks and does the housekeeping until ctx
// ends; then it closes every log. An error means that this broker's storage can no longer be trusted.
// Call it only once.
func (m *Manager) Run(ctx context.Context) error {
	defer m.vitals.Watch(grayfailure.JobLeader, m.leaderSteps.Age)()
	g, gctx := errgroup.WithContext(ctx)
	for _, run := range []func(context.Context) error{
		m.disk.await,
		m.space.own.Run,
		m.following.run,
		m.isr.run,
		m.checkpoints.run,
		m.logs.runHousekeeping,
		func(ctx context.Context) error { return m.repairs.runAfter(ctx, m.Ready()) },
		m.runTiering,
		m.logs.runPageCache,
		m.reconciler.runAdoption,
	} {
		g.Go(func() error { return run(gctx) })
	}
	if m.loglets != nil {
		jr := &joiner{images: m.images, loglets: m.loglets, joining: m.joining, log: m.log}
		g.Go(func() error { return m.loglets.Run(gctx) })
		g.Go(func() error { return jr.run(gctx) })
	}
	err := g.Wait()
	return errors.Join(err, m.reconciler.close())
}

// Clock returns the cluster's time, by which the partitions' records are dated.
func (m *Manager) Clock() *clustertime.Cluster { return m.cfg.Clock }

// Ready is closed once the partitions in this registration's first image are open. From
// then on, this broker can lead.
func (m *Manager) Ready() <-chan struct{} { return m.reconciler.ready }
