package broker

import (
	"context"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/checkquorum"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/observer"
	"github.com/quorate/quorate/core/cluster/rediscovery"
)

// Observer is what a node provides to a broker that starts without a replica of the metadata log.
type Observer struct {
	// HasPartitions, Remembered, Remember and Enter are those of observer.Config.
	HasPartitions bool
	Remembered    map[int32]string
	Remember      func(map[int32]string) error
	Enter         func(incarnation string) error
	// Check and Start are those of membership.CandidateConfig.
	Check, Start func(context.Context, observer.Generation) error
}

// requireMajority keeps this broker from leading the metadata log on a store by itself.
func (b *Broker) requireMajority() {
	cfg := checkquorum.Config{ReplicaID: b.consensus.ReplicaID, Lease: b.cfg.Controller.SessionTimeout, Peers: b.pool}
	b.witness = checkquorum.NewWitness(cfg, b.log)
	b.guarded = b.witness.Guard(consensus.Metadata, b.voters).Wrap(b.consensus.Client)
	b.consensus.Client = b.guarded
}

// observe puts an observer's client in front of the metadata log, which has no backend yet.
func (b *Broker) observe(node *Observer) {
	var first uint64
	if keeper := b.consensus.Identity; keeper != nil {
		first = keeper.Identity().FirstReplica
	}
	b.observer = observer.New(observer.Config{
		ClusterID: b.cfg.ClusterID, BrokerID: b.cfg.BrokerID, ReplicaID: b.consensus.ReplicaID, FirstReplicaID: first,
		HasPartitions: node.HasPartitions, Remembered: node.Remembered, Remember: node.Remember, Enter: node.Enter,
		PollWait: b.cfg.Controller.SessionTimeout / 3,
		Brokers: func() []int32 {
			return slices.AppendSeq(slices.Collect(maps.Keys(b.cfg.Peers)), maps.Keys(b.registeredAddresses()))
		},
	}, b.consensus.Client, b.pool, b.log)
	b.consensus.Client = b.observer
}

// buildMembership creates the components that answer other brokers' calls.
func (b *Broker) buildMembership() {
	b.calls = interbroker.Calls{}
	b.images.OnImage("roster", func(_, _ *metadata.Image) { b.roster.Refresh() }) // any entry may change the members
	observer.NewSource(observer.SourceConfig{
		ClusterID: b.cfg.ClusterID, ReplicaID: b.consensus.ReplicaID, Replica: b.consensus.Client,
		Tail: b.images.Tail(), Members: b.roster.Members, Generation: b.localLog().Generation,
		Vacancy: func(members []consensus.Member) bool {
			return membership.HasVacancy(members, b.consensus.Describe())
		},
	}, b.calls)
	b.steward = membership.NewSteward(membership.StewardConfig{
		ClusterID: b.cfg.ClusterID, Log: b.consensus.Client, Images: b.images, Peers: b.pool,
		Members: b.roster.Members, Generation: b.localLog().Generation, Decide: b.decisions.Do,
	}, b.calls, b.log)
	if b.observer == nil {
		membership.DeclineOffers(b.calls)
		return
	}
	b.candidate = membership.NewCandidate(membership.CandidateConfig{
		Self: b.self(), Role: b.cfg.Role, View: b.observer.View,
		Check: b.consensus.Observer.Check, Start: b.consensus.Observer.Start,
	}, b.calls, b.log)
}

func (b *Broker) self() consensus.Member {
	return consensus.Member{ReplicaID: b.consensus.ReplicaID, BrokerID: b.cfg.BrokerID, Address: b.cfg.ReplicaAddress}
}

func (b *Broker) localLog() membership.LocalLog {
	return membership.LocalLog{Client: b.consensus.Client, Chain: b.consensus.Chain, Observer: b.observer, Incarnation: b.consensus.Incarnation}
}

func (b *Broker) quorum() membership.Quorum {
	return membership.Quorum{Log: b.consensus.Client, Leader: b.roster.Leader, Peers: b.pool, Steward: b.steward, Controller: b.controller}
}

// memberBrokers returns the brokers that have a replica of the metadata log, as far as this one knows.
func (b *Broker) memberBrokers() (ids []int32) {
	for _, m := range b.roster.Members().Members {
		ids = append(ids, m.BrokerID)
	}
	return ids
}

// registeredAddresses returns the cluster listeners of the registered brokers.
func (b *Broker) registeredAddresses() map[int32]string {
	addresses := map[int32]string{}
	for peer := range b.images.Current().Brokers() {
		if peer.Cluster.Host != "" {
			addresses[peer.ID] = net.JoinHostPort(peer.Cluster.Host, strconv.Itoa(int(peer.Cluster.Port)))
		}
	}
	return addresses
}

// lifecycle connects the components that keep this node's place in the metadata log. Call Listen first.
func (b *Broker) lifecycle() *membership.Lifecycle {
	l := &membership.Lifecycle{Observer: b.observer, Candidate: b.candidate, Promotion: membership.Promotion{
		Self: b.self(), Role: b.cfg.Role, ClusterID: b.cfg.ClusterID, AskLeader: b.quorum().AskLeader,
		Fenced: b.registration.Load().Fenced, Known: b.roster.Members, Log: b.log.With("component", "learner"),
	}}
	if b.consensus.Settled != nil {
		l.Promotion.Settled = b.settle
	}
	if b.cluster != nil && b.consensus.ReplicaID != 0 {
		l.Steward = b.steward
		l.Removal = &membership.RemovalWatch{
			Self: b.cfg.Member(), Replica: b.consensus.ReplicaID, Brokers: b.registeredAddresses,
			Leadership: b.localLog().Leadership, Generations: b.localLog().Generations, Log: b.log,
		}
	}
	return l
}

// settle records that this node's replica has its final role.
func (b *Broker) settle() error {
	if err := b.consensus.Settled(); err != nil {
		return err
	}
	b.settled.Store(true)
	return nil
}

// missingVote is membership.Standing.MissingVote for this node. It does not block.
func (b *Broker) missingVote() string {
	s := membership.Standing{Self: b.self(), Role: b.cfg.Role, Settled: b.consensus.Settled == nil || b.settled.Load()}
	if b.observer != nil {
		view, _ := b.observer.View()
		s.Observer, s.Role = true, b.candidate.Role()
		s.Members, s.Vacancy = view.Members, view.Vacancy
	}
	return s.MissingVote()
}

// buildLocator lets the members of the metadata log find each other at new addresses.
func (b *Broker) buildLocator() {
	if b.consensus.Chain == nil || b.cfg.ClusterBind == "" {
		return
	}
	var known func() []int32
	if keeper := b.consensus.Identity; keeper != nil {
		known = keeper.Peers
	}
	b.locator = rediscovery.New(rediscovery.Config{
		Cluster: func() string {
			g, _ := b.localLog().Generation()
			return consensus.ClusterIncarnation(b.cfg.ClusterID, g.Incarnation)
		},
		BrokerID: b.cfg.BrokerID, ReplicaID: b.consensus.ReplicaID, Listener: b.cfg.ClusterAdvertise,
		Seeds: slices.Sorted(maps.Keys(b.cfg.Peers)), Known: known, Log: b.consensus.Chain, Peers: b.pool,
	}, b.calls, b.log)
}
