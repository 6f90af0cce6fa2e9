package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/startupcheck"
)

// participant is a node whose data directory is open, while it joins, observes or votes.
type participant struct {
	backends *backend.Metadata
	dir      *datadir.Dir
	log      *slog.Logger
}

// config returns the configuration, with the backends as they were last reloaded.
func (p *participant) config() configs.Config { return p.backends.Config.Current() }

// takePart finds the node's place in the cluster, and runs it there.
func (n *Node) takePart(ctx context.Context, p *participant) error {
	local, err := n.local(p.dir)
	if err != nil {
		return startupcheck.Misconfigured(err)
	}
	place := &nodeDir{participant: p, node: n.cfg.Node.ID}
	self := n.entrant()
	self.AddressFor, self.LogDir, self.CanRejoin = place.addressFor, p.dir.LogDirInUse, p.dir.CanSetAsideLogs
	self.ReplicaAddresses = p.backends.ReplicaAddresses()
	n.broker.Admin.Starting("looking for this node in the cluster")
	keeper, err := stalediskguard.Enter(ctx, self, place, local, n.log)
	if err != nil {
		return startupcheck.Misconfigured(err)
	}
	defer keeper.Close(ctx)
	p.backends.Moving = keeper.Moving
	log, replica, err := n.launch(ctx, p, keeper, place.members)
	cause := err
	if exit, ok := errors.AsType[*host.ExitError](err); ok && exit.Code == consensus.ExitStorage && replica.OpenMode() == consensus.OpenRecover {
		cause = fmt.Errorf("%w: %w", stalediskguard.ErrLogUnreadable, err)
	}
	if err == nil {
		err = n.serve(ctx, p, keeper, log, replica)
		if errors.Is(err, consensus.ErrAheadOfLog) && log.Describe().OnStore() { // a plugin that restarted has found it
			err = stalediskguard.StoreWentBack(log.Describe().Backend, keeper.Applied().Index)
		}
		cause = err
	}
	// One rejoin per start: a disk that spoils every log must not use up replica ids.
	if again := keeper.Again(cause); again != nil && local.Fault == nil {
		return again
	}
	if errors.Is(err, membership.ErrRemoved) {
		return explainRemoval(err, p.dir)
	}
	return err
}

// explainRemoval names only the metadata log. The logs for topics beside it may have the only copy of records.
func explainRemoval(removed error, dir *datadir.Dir) error {
	log, err := dir.LogDirInUse()
	if err != nil {
		return errors.Join(removed, err)
	}
	return fmt.Errorf("%w: to bring the node back with all its records, move only %s out of the data directory, and start it again", removed, log)
}

// launch opens the data directory's replica of the metadata log. members are those of a log that the node has just been
// admitted to. The caller must run the log that it returns.
func (n *Node) launch(ctx context.Context, p *participant, keeper *stalediskguard.Keeper, members []consensus.Member) (*backendswitch.Log, datadir.Replica, error) {
	replica, err := datadir.ReplicaOf(p.dir.Path, Identity(n.cfg))
	if err != nil {
		return nil, replica, startupcheck.Misconfigured(err)
	}
	if replica.State == datadir.ReplicaNew && slices.Contains(membership.Founders(n.cfg.Cluster.Peers), n.cfg.Node.ID) {
		members = n.founders()
	}
	p.backends.Tidy() // the last run may have ended before it could
	logs, err := datadir.GenerationsOf(p.dir.Path)
	if err != nil {
		return nil, replica, startupcheck.Misconfigured(err)
	}
	p.backends.PresumeWish(logs.Current.Backend)
	c := backendswitch.Config{BrokerID: n.cfg.Node.ID, ReplicaID: replica.ID, Node: p.backends, State: logs.State, RefusedReload: p.backends.Config.Refusal}
	if !replica.Observes() {
		current := logs.Current
		if len(members) > 0 {
			current.Members = members
		}
		mode := replica.OpenMode()
		if replica.State == datadir.ReplicaLearner && !keeper.HasStoredEntries() {
			mode = consensus.OpenJoin // the leader may never have reached it, and an empty log cannot be recovered
		}
		first := backend.First{Applied: keeper.Applied(), Progress: n.broker.Admin.Starting, InProcess: n.opts.InProcess}
		if c.Current, err = p.backends.LaunchFirst(ctx, current, mode, first); err != nil {
			return nil, replica, err
		}
		replica = replica.Opened() // every later start must find the log
		if err := p.dir.SetReplica(replica); err != nil {
			return nil, replica, errors.Join(startupcheck.Misconfigured(err), backend.Stop(ctx, c.Current))
		}
	}
	log := backendswitch.New(c, n.log)
	if c.Current != nil {
		if err := keeper.CheckLog(ctx, log); err != nil {
			return nil, replica, errors.Join(err, backend.Stop(ctx, c.Current))
		}
	}
	n.broker.Admin.Starting("the broker is starting")
	return log, replica, nil
}
