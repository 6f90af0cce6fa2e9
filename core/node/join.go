package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/observer"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/startupcheck"
)

// Enter is [stalediskguard.Enter] for a caller of RunBroker.
func (n *Node) Enter(ctx context.Context, dir stalediskguard.Directory, local stalediskguard.Local) (*stalediskguard.Keeper, error) {
	return stalediskguard.Enter(ctx, n.entrant(), dir, local, n.log)
}

func (n *Node) entrant() stalediskguard.Config {
	cfg := n.broker.Identity()
	cfg.Join, cfg.TakeOver = n.cfg.Cluster.Join, n.opts.TakeOver
	if n.opts.FoundedFile != "" {
		cfg.Founded = n.checkNotFounded
	}
	cfg.Waiting = func(reason error) {
		n.broker.Admin.Starting(fmt.Sprintf("waiting to join cluster %s: %v", cfg.ClusterID, reason))
	}
	return cfg
}

// local returns what the data directory says about itself.
func (n *Node) local(dir *datadir.Dir) (l stalediskguard.Local, err error) {
	r, err := datadir.ReplicaOf(dir.Path, Identity(n.cfg))
	if err != nil {
		return l, err
	}
	logs, err := datadir.GenerationsOf(dir.Path)
	if err != nil {
		return l, err
	}
	missing, err := dir.MissingLog()
	if err != nil {
		return l, err
	}
	l = stalediskguard.Local{Replica: r.ID, Observer: r.Observes(), Backend: logs.Current.Backend, Fault: cmp.Or(n.opts.Fault, missing), LogPosition: datadir.LogPosition{Dir: dir}}
	l.Joining = r.State == datadir.ReplicaAdded || r.State == datadir.ReplicaLearner
	if l.Observer {
		l.Addresses, _ = dir.Members() // only a hint; observe reports the error
	}
	l.Incarnation, err = dir.Incarnation()
	return l, err
}

// founders returns the first members of a new cluster.
func (n *Node) founders() (members []consensus.Member) {
	for _, id := range membership.Founders(n.cfg.Consensus.Peers) {
		members = append(members, consensus.Member{ReplicaID: uint64(id), BrokerID: id, Address: n.cfg.Consensus.Peers[id], Role: consensus.Voter})
	}
	return members
}

// nodeDir records a node's place in its data directory. It implements stalediskguard.Directory.
type nodeDir struct {
	*participant
	node    int32
	members []consensus.Member // of the log that the node has just been admitted to
}

// Found implements stalediskguard.Directory.
func (d *nodeDir) Found(incarnation string) error {
	return d.dir.SetNewReplica(datadir.Replica{ID: uint64(d.node), Origin: datadir.Bootstrapped, State: datadir.ReplicaNew}, incarnation)
}

// CanRun implements stalediskguard.Directory.
func (d *nodeDir) CanRun(ctx context.Context, g observer.Generation) error { return d.canJoin(ctx, g) }

// addressFor returns where a new replica of g would be reached. CanRun reports the errors.
func (d *nodeDir) addressFor(g observer.Generation) string {
	return d.backends.AddressFor(chainGeneration(g))
}

// Join implements stalediskguard.Directory.
func (d *nodeDir) Join(a membership.Admission) error {
	d.keepCommitted() // the new replica cannot open the loglets of the former one
	kept, err := d.dir.SetAsideLogs()
	if len(kept) > 0 {
		d.log.Warn("the metadata log of this node's former replica was set aside", "component", "join", "kept_in", kept)
	}
	if err != nil {
		return err
	}
	if !a.Observer {
		d.log.Info("the cluster expects this node", "component", "join", "replica", a.Replica, "members", len(a.Members))
		d.members = a.Members
		_, err := recordAdded(d.dir, a.Replica, a.Generation)
		return err
	}
	d.log.Info("the cluster expects this node as an observer", "component", "join", "replica", a.Replica)
	if slices.ContainsFunc(a.Members, func(m consensus.Member) bool { return m.BrokerID == d.node }) {
		d.log.Warn("this node cannot vote again yet", "component", "join", "reason", humanize.DescribeLostVoter(d.node))
	}
	r := datadir.Replica{ID: a.Replica, Origin: datadir.Joined, State: datadir.ReplicaObserver}
	if d.dir.CheckIncarnation(a.Generation.Incarnation) == nil {
		return d.dir.SetNewReplica(r, a.Generation.Incarnation)
	}
	return d.dir.SetReplica(r) // an observer can follow another incarnation than its file names
}

// metadataLog describes an opened replica, or an observer, to the broker.
func (p *participant) metadataLog(log *backendswitch.Log, replica datadir.Replica) (l broker.MetadataLog, err error) {
	l = broker.MetadataLog{Client: log, Chain: log, ReplicaID: replica.ID}
	if replica.State == datadir.ReplicaLearner || replica.Observes() {
		l.Settled = func() error { return p.dir.SetReplica(replica.Settled()) }
	}
	if replica.Observes() {
		l.Observer, err = p.observe(log, replica)
		return l, err
	}
	l.Incarnation, err = datadir.IncarnationOf(p.dir.Path, p.config().Consensus.Incarnation)
	return l, startupcheck.Misconfigured(err)
}

// keepCommitted completes the partitions before a starting node stops using its backends' logs for topics. After a
// failure the records are still in those logs, so the node starts anyway.
func (p *participant) keepCommitted() {
	stored, err := datadir.TopicBackendsOf(p.dir.Path)
	if len(stored) > 0 {
		logs := &backend.TopicLogs{DataDir: p.dir.Path, BuiltIn: p.backends.BuiltIn, Log: p.log}
		logs.RunAlone(context.Background(), p.config())   // not even a stop may skip this
		_, err = ReplayTopicLogs(p.config(), false, logs) // it logs what it sets aside
	}
	if err != nil {
		p.log.Warn("cannot complete the partitions from the backends' logs; their last records may be missing", "error", err)
	}
}
