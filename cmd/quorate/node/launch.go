package node

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core"
	"github.com/quorate/quorate/core/datadir"
	"github.com/quorate/quorate/core/membership"
)

// backend is a started consensus backend. Run keeps it running until ctx ends, and stops it.
type backend interface {
	consensus.Client
	Run(ctx context.Context) error
}

// inProcess is the backend of Options.InProcess.
type inProcess struct {
	consensus.Client
	stop func()
}

func (b inProcess) Run(ctx context.Context) error {
	<-ctx.Done()
	b.stop()
	return nil
}

func (n *Node) startBackend(ctx context.Context, spec host.Spec) (backend, error) {
	if n.opts.InProcess == nil {
		return host.Launch(ctx, spec, n.log)
	}
	client, stop, err := host.InProcess(ctx, n.opts.InProcess, spec.Start, spec.Groups)
	return inProcess{client, stop}, err
}

// launch starts the consensus plugin on the data directory's replica of the metadata log.
// The caller must run the backend that it returns.
func (n *Node) launch(ctx context.Context, dir *datadir.Dir) (backend, datadir.Replica, error) {
	progress := n.broker.Admin.Starting
	progress("looking for this node in the cluster")
	replica, members, err := n.replica(ctx, dir)
	if err != nil {
		return nil, replica, configError(err)
	}
	spec, err := HostSpec(n.cfg)
	if err != nil {
		return nil, replica, err
	}
	spec.Groups[0].Mode = replica.OpenMode()
	if len(members) > 0 {
		spec.Groups[0].Members = members
	}
	if err := os.MkdirAll(spec.Start.DataDir, 0o700); err != nil {
		return nil, replica, configError(fmt.Errorf("data directory %s: %w", dir.Path, err))
	}
	opening := fmt.Sprintf("the consensus backend %s is opening the metadata log", n.cfg.Consensus.Backend)
	progress(opening)
	spec.Retrying = func(reason error) { progress(fmt.Sprintf("%s; the last attempt failed: %v", opening, reason)) }
	backend, err := n.startBackend(ctx, spec)
	if err != nil {
		return nil, replica, err
	}
	if n.opts.Launched != nil {
		n.opts.Launched(backend.Describe())
	}
	progress("the broker is starting")
	replica = replica.Opened() // every later start must find the log
	if err := dir.SetReplica(replica); err != nil {
		ended, stop := context.WithCancel(ctx)
		stop()
		return nil, replica, errors.Join(configError(err), backend.Run(ended))
	}
	watchPluginTLS(n.cfg.Consensus.Peer.TLS, spec.Start.Peer.TLS, n.certs, backend)
	return backend, replica, nil
}

// replica returns the data directory's replica. It creates the replica if the directory has
// none: a founding node uses its own id, and a joining node receives an id and the members from
// the cluster.
func (n *Node) replica(ctx context.Context, dir *datadir.Dir) (datadir.Replica, []consensus.Member, error) {
	r, err := datadir.ReplicaOf(dir.Path, Identity(n.cfg))
	if err != nil || r.ID != 0 {
		return r, nil, err
	}
	self := n.broker.Member()
	if !n.cfg.Cluster.Join {
		if err := membership.CheckFirstStart(ctx, self, n.log); err != nil {
			return r, nil, err
		}
		r = datadir.Replica{ID: uint64(self.BrokerID), Origin: datadir.Bootstrapped, State: datadir.ReplicaNew}
		return r, nil, dir.SetReplica(r)
	}
	self.Waiting = func(reason error) {
		n.broker.Admin.Starting(fmt.Sprintf("waiting to join cluster %s: %v", self.ClusterID, reason))
	}
	admission, err := membership.Join(ctx, self, n.log)
	if err != nil {
		return r, nil, err
	}
	r = datadir.Replica{ID: admission.Replica, Origin: datadir.Joined, State: datadir.ReplicaAdded}
	n.log.Info("the cluster expects this node", "component", "join", "replica", r.ID, "members", len(admission.Members))
	return r, admission.Members, dir.SetReplica(r)
}

// metadataLog describes an opened replica to the broker.
func metadataLog(dir *datadir.Dir, backend consensus.Client, replica datadir.Replica) core.MetadataLog {
	l := core.MetadataLog{Client: backend, ReplicaID: replica.ID}
	if replica.State == datadir.ReplicaLearner {
		l.Settled = func() error { return dir.SetReplica(replica.Settled()) }
	}
	return l
}
