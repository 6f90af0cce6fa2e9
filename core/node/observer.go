package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/peertls"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/chain"
	"github.com/quorate/quorate/core/cluster/observer"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/replication/logdir"
)

// observe describes a node without a replica to its broker.
func (b *backends) observe(log *chain.Log, replica datadir.Replica) (*broker.Observer, error) {
	hasPartitions, err := b.dir.HasPartitions()
	if err != nil {
		return nil, configError(err)
	}
	remembered, err := b.dir.Members()
	if err != nil {
		b.log.Warn("looking for the cluster only through cluster/peers", "component", "observer", "error", err)
	}
	return &broker.Observer{
		HasPartitions: hasPartitions, Remembered: remembered, Remember: b.dir.SetMembers,
		Enter: func(incarnation string) error { return b.enter(incarnation, hasPartitions) },
		Check: b.canJoin,
		Start: func(ctx context.Context, g observer.Generation) error { return b.startReplica(ctx, log, replica, g) },
	}, nil
}

// enter prepares an observer's data for the cluster's incarnation. After a recovery or restore, the metadata may be
// older than the data, so a partition that it lacks has not necessarily been deleted.
func (b *backends) enter(incarnation string, hasPartitions bool) error {
	last, err := b.dir.Incarnation()
	if err != nil || last == incarnation {
		return err
	}
	if hasPartitions {
		b.log.Warn("the cluster was recovered or restored; keeping any partitions that its metadata lacks", "component", "observer", "incarnation", incarnation)
		if err := logdir.KeepStrays(b.dir.Path); err != nil {
			return err
		}
	}
	b.keepCommitted()
	return b.dir.Observe(incarnation)
}

// canJoin returns why this node, which has no log yet, cannot run a replica of g.
func (b *backends) canJoin(ctx context.Context, g observer.Generation) error {
	if err := b.dir.CheckIncarnation(g.Incarnation); err != nil {
		return err
	}
	r, err := b.resolver(b.get().cfg)
	if err != nil {
		return err
	}
	r.logs.First = g.Backend // a node's first log listens at consensus/peer
	d, err := r.merged(chainGeneration(g))
	if err != nil {
		return err
	}
	_, diagnostics, err := r.describe(ctx, &d)
	if err != nil {
		return err
	}
	if bad := firstError(diagnostics); bad != nil {
		return fmt.Errorf("%s: %s", r.cfg.OptionKey(g.Backend, bad.Path), bad.Message)
	}
	spec, err := hostSpec(r.cfg, d)
	if err != nil {
		return err
	}
	replica, err := datadir.ReplicaOf(b.dir.Path, Identity(r.cfg))
	if err != nil {
		return err
	}
	if err := fitsReplica(spec.Start.Peer.TLS, r.cfg.Cluster.ID, replica.ID); err != nil {
		return fmt.Errorf("%s: %w", d.tlsKey(), err)
	}
	return peerSocket(d, spec.Start.Peer.Listen).check(ctx, r.cfg)
}

// fitsReplica returns why the members would refuse a certificate from a replica. A node that has
// yet to join has the id 0.
func fitsReplica(identity *consensus.PeerTLS, cluster string, replica uint64) error {
	if identity == nil || replica == 0 {
		return nil
	}
	pair, err := tls.X509KeyPair(identity.Cert, identity.Key)
	if err != nil {
		return err
	}
	return peertls.CheckReplica(tls.ConnectionState{PeerCertificates: []*x509.Certificate{pair.Leaf}}, cluster, replica, false)
}

// startReplica gives a running observer its replica. The data directory says so before the backend
// starts, so that a log which may have taken part in the cluster is never forgotten by a crash.
func (b *backends) startReplica(ctx context.Context, log *chain.Log, observing datadir.Replica, g observer.Generation) error {
	added, err := recordAdded(b.dir, observing.ID, g)
	if err != nil {
		return err
	}
	if err := log.Join(ctx, chainGeneration(g)); err != nil {
		if ctx.Err() != nil {
			return err // the backend may be running
		}
		// The broker keeps working as an observer, so it must also be able to restart as one.
		return errors.Join(err, b.dir.SetReplica(observing))
	}
	if err := b.dir.SetReplica(added.Opened()); err != nil {
		b.log.Warn("cannot record that this node's replica has started", "error", err) // recorded again when it has settled
	}
	return nil
}

// recordAdded records a replica that the cluster expects, and first the log that it must open.
func recordAdded(dir *datadir.Dir, id uint64, g observer.Generation) (datadir.Replica, error) {
	r := datadir.Replica{ID: id, Origin: datadir.Joined, State: datadir.ReplicaAdded}
	if g.Backend == "" { // below feature level 4, the config file has to match the cluster
		return r, dir.SetReplica(r)
	}
	if err := dir.SetGenerations(chain.State{Current: chainGeneration(g), Highest: g.Number}); err != nil {
		return r, err
	}
	return r, dir.SetNewReplica(r, g.Incarnation)
}

func chainGeneration(g observer.Generation) chain.Generation {
	return chain.Generation{Number: g.Number, Backend: g.Backend}
}
