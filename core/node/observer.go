package node

import (
	"context"
	"errors"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/observer"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/startupcheck"
	"github.com/quorate/quorate/core/replication/partitiondirs"
)

// observe describes a node without a replica to its broker.
func (p *participant) observe(log *backendswitch.Log, replica datadir.Replica) (*broker.Observer, error) {
	hasPartitions, err := p.dir.HasPartitions()
	if err != nil {
		return nil, startupcheck.Misconfigured(err)
	}
	remembered, err := p.dir.Members()
	if err != nil {
		p.log.Warn("looking for the cluster only through cluster/peers", "component", "observer", "error", err)
	}
	return &broker.Observer{
		HasPartitions: hasPartitions, Remembered: remembered, Remember: p.dir.SetMembers,
		Enter: func(incarnation string) error { return p.enter(incarnation, hasPartitions) },
		Check: p.canJoin,
		Start: func(ctx context.Context, g observer.Generation) error { return p.startReplica(ctx, log, replica, g) },
	}, nil
}

// enter prepares an observer's data for the cluster's incarnation. After a recovery or restore, the metadata may be
// older than the data, so a partition that it lacks has not necessarily been deleted.
func (p *participant) enter(incarnation string, hasPartitions bool) error {
	last, err := p.dir.Incarnation()
	if err != nil || last == incarnation {
		return err
	}
	if hasPartitions {
		p.log.Warn("the cluster was recovered or restored; keeping any partitions that its metadata lacks", "component", "observer", "incarnation", incarnation)
		if err := partitiondirs.KeepStrays(p.dir.Path); err != nil {
			return err
		}
	}
	p.keepCommitted()
	return p.dir.Observe(incarnation)
}

// canJoin returns why this node, which has no log yet, cannot run a replica of g.
func (p *participant) canJoin(ctx context.Context, g observer.Generation) error {
	if err := p.dir.CheckIncarnation(g.Incarnation); err != nil {
		return err
	}
	return p.backends.CanJoin(ctx, chainGeneration(g))
}

// startReplica gives a running observer its replica. The data directory says so before the backend
// starts, so that a log which may have taken part in the cluster is never forgotten by a crash.
func (p *participant) startReplica(ctx context.Context, log *backendswitch.Log, observing datadir.Replica, g observer.Generation) error {
	added, err := recordAdded(p.dir, observing.ID, g)
	if err != nil {
		return err
	}
	if err := log.Join(ctx, chainGeneration(g)); err != nil {
		if ctx.Err() != nil {
			return err // the backend may be running
		}
		// The broker keeps working as an observer, so it must also be able to restart as one.
		return errors.Join(err, p.dir.SetReplica(observing))
	}
	if err := p.dir.SetReplica(added.Opened()); err != nil {
		p.log.Warn("cannot record that this node's replica has started", "error", err) // recorded again when it has settled
	}
	return nil
}

// recordAdded records a replica that the cluster expects, and first the log that it must open.
func recordAdded(dir *datadir.Dir, id uint64, g observer.Generation) (datadir.Replica, error) {
	r := datadir.Replica{ID: id, Origin: datadir.Joined, State: datadir.ReplicaAdded}
	if err := dir.SetGenerations(backendswitch.State{Current: chainGeneration(g), Highest: g.Number}); err != nil {
		return r, err
	}
	return r, dir.SetNewReplica(r, g.Incarnation)
}

func chainGeneration(g observer.Generation) backendswitch.Generation {
	return backendswitch.Generation{Number: g.Number, Backend: g.Backend}
}
