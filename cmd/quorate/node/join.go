package node

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core"
	"github.com/quorate/quorate/core/chain"
	"github.com/quorate/quorate/core/datadir"
	"github.com/quorate/quorate/core/membership"
)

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
func metadataLog(dir *datadir.Dir, log *chain.Log, replica datadir.Replica) core.MetadataLog {
	l := core.MetadataLog{Client: log, Chain: log, ReplicaID: replica.ID}
	if replica.State == datadir.ReplicaLearner {
		l.Settled = func() error { return dir.SetReplica(replica.Settled()) }
	}
	return l
}
