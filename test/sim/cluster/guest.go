package cluster

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/observer"
)

// guestHost is a fourth machine in some runs with switches or moves. It starts as an observer once the topics
// exist, and so holds partitions only if topics move.
const guestHost = brokers + 1

// The values of the guest's consensus/role. With auto, the leader promotes it between the switches.
const (
	staysObserver = "observer"
	mayBePromoted = "auto"
)

// joinState is how far a machine has come in joining the metadata log.
type joinState int

const (
	blank joinState = iota // its disk is empty
	observing
	joining // it has a replica, and has yet to ask for its vote
	joined
)

// all returns the machines and the guest, if there is one.
func (c *cluster) all() []*machine {
	if c.guest == nil {
		return c.machines
	}
	return append(slices.Clip(c.machines), c.guest)
}

// admitGuest returns once the guest serves clients.
func (o operator) admitGuest(ctx context.Context) {
	close(o.guestMayStart)
	if o.guest == nil {
		return
	}
	o.insist(ctx, func(context.Context) error {
		if !o.guest.recovered.Load() {
			return errors.New("the observer does not serve clients")
		}
		return nil
	})
}

// observe returns what a broker without a replica needs from its node.
func (p *process) observe(metadata *backendswitch.Log) *broker.Observer {
	g := p.m.stored
	g.mu.Lock()
	defer g.mu.Unlock()
	return &broker.Observer{
		Remembered: maps.Clone(g.members),
		Remember: func(members map[int32]string) error {
			return p.record(func() { g.members = maps.Clone(members) })
		},
		Check: func(context.Context, observer.Generation) error { return nil },
		Start: func(ctx context.Context, current observer.Generation) error {
			first := backendswitch.Generation{Number: current.Number, Backend: current.Backend}
			err := p.record(func() {
				g.joinState, g.first, g.state = joining, p.m.c.plan.backend(first.Backend), backendswitch.State{Current: first, Highest: first.Number}
			})
			if err != nil {
				return err
			}
			p.reload() // the first backend's port is now taken
			if err = metadata.Join(ctx, first); err != nil && ctx.Err() == nil {
				return errors.Join(err, p.record(func() { g.joinState = observing }))
			}
			return err
		},
	}
}

// record changes the data directory, unless the process is dead.
func (p *process) record(change func()) error {
	if err := p.alive.Err(); err != nil {
		return err
	}
	p.m.stored.mu.Lock()
	defer p.m.stored.mu.Unlock()
	change()
	return nil
}
