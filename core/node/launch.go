package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/chain"
	"github.com/quorate/quorate/core/cluster/identity"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/view/causes"
)

// startFirst starts the backend that the node begins with.
func (n *Node) startFirst(ctx context.Context, spec host.Spec) (chain.Backend, error) {
	spec = n.reportingProgress(spec)
	if n.opts.InProcess != nil && n.opts.InProcess.Describe().Backend == spec.Name {
		return host.Embed(ctx, n.opts.InProcess, spec, n.log)
	}
	backend, err := embedder(n.opts.Embed).launch(ctx, spec, n.log)
	if err != nil && spec.Groups[0].Mode == consensus.OpenRecover {
		return nil, WithWayOut(err, spec)
	}
	return backend, err
}

// reportingProgress returns a spec whose start waits for the backend's store, and shows that on the admin listener.
func (n *Node) reportingProgress(spec host.Spec) host.Spec {
	progress := n.broker.Admin.Starting
	opening := fmt.Sprintf("the consensus backend %s is opening the metadata log", spec.Label)
	progress(opening)
	spec.AwaitStore = true
	spec.Retrying = func(reason error) {
		text := fmt.Sprintf("%s; the last attempt failed: %v", opening, reason)
		if errors.Is(reason, consensus.ErrStoreUnreachable) {
			text += "; " + causes.StoreAdvice(reason.Error())
		}
		progress(text)
	}
	return spec
}

// probeStore calls ProbeStore if the data directory remembers that a store keeps the log.
func (n *Node) probeStore(ctx context.Context, b *backends, g chain.Generation, applied identity.Applied) error {
	cfg := b.get().cfg
	r, err := b.resolver(cfg)
	if err != nil {
		return err
	}
	if known, _ := r.remembered.find(g); !known.OnStore {
		return nil
	}
	_, spec, err := b.prepare(ctx, cfg, g, consensus.OpenRecover)
	if err != nil {
		return err
	}
	return WithWayOut(ProbeStore(ctx, n.reportingProgress(spec), g, applied, n.log), spec)
}

// takePart finds the node's place in the cluster, and runs it there.
func (n *Node) takePart(ctx context.Context, b *backends) error {
	local, err := n.local(b.dir)
	if err != nil {
		return configError(err)
	}
	place := &nodeDir{backends: b, node: n.cfg.Node.ID}
	self := n.entrant()
	self.AddressFor, self.LogDir, self.CanRejoin = place.addressFor, b.dir.LogDirInUse, b.dir.CanSetAsideLogs
	self.ReplicaAddresses = b.replicaAddresses()
	n.broker.Admin.Starting("looking for this node in the cluster")
	keeper, err := identity.Enter(ctx, self, place, local, n.log)
	if err != nil {
		return configError(err)
	}
	defer keeper.Close(ctx)
	b.moving = keeper.Moving
	log, replica, err := n.launch(ctx, b, keeper, place.members)
	cause := err
	if exit, ok := errors.AsType[*host.ExitError](err); ok && exit.Code == consensus.ExitStorage && replica.OpenMode() == consensus.OpenRecover {
		cause = fmt.Errorf("%w: %w", identity.ErrLogUnreadable, err)
	}
	if err == nil {
		err = n.serve(ctx, b, keeper, log, replica)
		if errors.Is(err, consensus.ErrAheadOfLog) && log.Describe().OnStore() { // a plugin that restarted has found it
			err = identity.StoreWentBack(log.Describe().Backend, keeper.Applied().Index)
		}
		cause = err
	}
	// One rejoin per start: a disk that spoils every log must not use up replica ids.
	if again := keeper.Again(cause); again != nil && local.Fault == nil {
		return again
	}
	if errors.Is(err, membership.ErrRemoved) {
		return explainRemoval(err, b.dir)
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
func (n *Node) launch(ctx context.Context, b *backends, keeper *identity.Keeper, members []consensus.Member) (*chain.Log, datadir.Replica, error) {
	replica, err := datadir.ReplicaOf(b.dir.Path, Identity(n.cfg))
	if err != nil {
		return nil, replica, configError(err)
	}
	if replica.State == datadir.ReplicaNew && slices.Contains(membership.Founders(n.cfg.Cluster.Peers), n.cfg.Node.ID) {
		members = n.founders()
	}
	b.tidy() // the last run may have ended before it could
	logs, err := datadir.GenerationsOf(b.dir.Path)
	if err != nil {
		return nil, replica, configError(err)
	}
	if c := b.get(); configs.SectionOf(logs.Current.Backend) == c.cfg.Consensus.Backend { // until the first check
		b.publish(chain.Wish{Backend: logs.Current.Backend, Serial: c.serial})
	}
	c := chain.Config{BrokerID: n.cfg.Node.ID, ReplicaID: replica.ID, Node: b, State: logs.State}
	if !replica.Observes() {
		current := logs.Current
		if len(members) > 0 {
			current.Members = members
		}
		mode := replica.OpenMode()
		if replica.State == datadir.ReplicaLearner && !keeper.HasStoredEntries() {
			mode = consensus.OpenJoin // the leader may never have reached it, and an empty log cannot be recovered
		}
		if err := n.probeStore(ctx, b, current, keeper.Applied()); err != nil {
			return nil, replica, err
		}
		if c.Current, err = b.launch(ctx, current, mode, n.startFirst); err != nil {
			return nil, replica, err
		}
		replica = replica.Opened() // every later start must find the log
		if err := b.dir.SetReplica(replica); err != nil {
			return nil, replica, errors.Join(configError(err), stopBackend(ctx, c.Current))
		}
	}
	log := chain.New(c, n.log)
	if c.Current != nil {
		if err := keeper.CheckLog(ctx, log); err != nil {
			return nil, replica, errors.Join(err, stopBackend(ctx, c.Current))
		}
	}
	n.broker.Admin.Starting("the broker is starting")
	return log, replica, nil
}
