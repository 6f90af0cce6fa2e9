package broker

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/cluster/firstuser"
)

// ErrNoHandover is a cause for ending the context of [Broker.Run]. The broker then stops without handing over its
// partitions, so the other brokers see what they would see after a crash.
var ErrNoHandover = errors.New("stopping without a handover")

// Run serves until ctx ends and then stops cleanly: it hands over its partitions, disconnects
// clients and closes the logs. After an error the data is safe, but the broker must be
// restarted.
//
// Call Listen first. ready, which may be nil, is called once the broker is serving clients.
func (b *Broker) Run(ctx context.Context, ready func()) error {
	// The components outlive ctx, because the handover needs them.
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	g, running := errgroup.WithContext(running)
	registration := b.registration.Load()
	run := func(f func(context.Context) error) {
		g.Go(func() error { return f(running) })
	}
	run(func(ctx context.Context) error {
		b.guarded.Run(ctx)
		return nil
	})
	run(b.roster.Run)
	run(b.images.Run)
	run(b.divergence.Run)
	run(b.store.Run)
	run(b.replicas.Run)
	run(b.groups.Run)
	run(b.shares.Run)
	run(b.shareReminder().Run)
	run(b.txns.Run)
	run(b.mirrors.Run)
	run(b.history.Run)
	run(b.status.WatchEvents)
	run(b.vitals.Run)
	run(b.controller.Run)
	run(registration.Run)
	if log := b.consensus.Chain; log != nil {
		run(func(ctx context.Context) error { return log.Conduct(ctx, b.controller) })
	}
	run(b.lifecycle().Run)
	if b.consensus.Identity != nil {
		run(b.keepIdentity)
	}
	if b.observer != nil {
		run(b.observer.Run)
	}
	if b.locator != nil {
		run(b.locator.Run)
	}
	if b.cluster != nil {
		run(b.cluster.Run)
	}
	clients, hangUp := context.WithCancel(running)
	defer hangUp()
	g.Go(func() error { return b.serveClients(clients, ready) })
	g.Go(func() error {
		select {
		case <-ctx.Done():
			if !errors.Is(context.Cause(ctx), ErrNoHandover) {
				b.leave(running)
			}
			hangUp()
			stop()
		case <-running.Done():
		}
		return nil
	})
	err := b.awaitStop(ctx, running, g)
	b.clients.Close() // it is bound, but has not run unless the broker was admitted
	b.delegates.Close()
	b.pool.Close()
	return err
}

// awaitStop waits for the components, which run until running ends. One of them may hang after the others have ended.
// Clients must not wait for it, and the metadata log must not be left with a leader that has no controller.
func (b *Broker) awaitStop(ctx, running context.Context, components *errgroup.Group) error {
	alive, stopped := context.WithCancel(context.WithoutCancel(running))
	var watchers sync.WaitGroup
	defer watchers.Wait()
	defer stopped()
	watchers.Go(func() {
		b.sendClientsOn(alive, func() bool { return ctx.Err() != nil || running.Err() != nil })
	})
	watchers.Go(func() {
		<-running.Done()
		b.controller.Vacate(alive)
	})
	return components.Wait()
}

// serveClients accepts connections once the controller has unfenced this broker. Until then
// its metadata may be stale.
func (b *Broker) serveClients(ctx context.Context, ready func()) error {
	if !b.awaitEntry(ctx) {
		return nil
	}
	b.caughtUp.Store(true)
	founder := &firstuser.Founder{
		Name: b.cfg.FirstUser.Name, PasswordFile: b.cfg.FirstUser.PasswordFile,
		Images: b.images, Decisions: b.decisions, Log: b.log.With("component", "auth"),
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		b.txns.ReserveIDs(ctx)
		return nil
	})
	// A broker that is ready should have the ids with which it outlasts the metadata log.
	b.txns.AwaitIDs(ctx)
	if !founder.Try(ctx) { // before the first client, which would take a rejection as final
		g.Go(func() error {
			founder.Retry(ctx)
			return nil
		})
	}
	for _, l := range b.cfg.Listeners {
		b.log.Info("serving clients", "component", "broker", "listener", l.Name, "address", b.clients.Addr(l.Name).String())
	}
	if ready != nil {
		ready()
	}
	g.Go(func() error { return b.sweeper.Run(ctx) })
	g.Go(func() error { return b.clients.Run(ctx) })
	return g.Wait()
}

func (b *Broker) awaitEntry(ctx context.Context) bool {
	registration := b.registration.Load()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for registration.Fenced() || b.isLost() {
		select {
		case <-ctx.Done():
			return false
		case <-tick.C:
		}
	}
	return true
}

// hasOthers reports whether another broker could take over partitions.
func (b *Broker) hasOthers() bool {
	for peer := range b.images.Current().Brokers() {
		if peer.ID != b.cfg.BrokerID {
			return true
		}
	}
	return false
}

// leave hands this broker's partitions over to other brokers, if there are any.
func (b *Broker) leave(ctx context.Context) {
	if !b.hasOthers() {
		return
	}
	b.replicas.PrepareToStop(ctx, b.cfg.LeaveTimeout)
	ctx, cancel := context.WithTimeout(ctx, b.cfg.LeaveTimeout)
	defer cancel()
	b.replicas.RaiseDiskEpoch()
	if err := b.registration.Load().Leave(ctx); err != nil {
		b.log.Warn("stopped without transferring leadership", "component", "broker", "error", err)
	}
}
