package core

import (
	"context"
	"maps"
	"net"
	"slices"
	"strconv"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/chain"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/locator"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/observer"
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
		Tail: b.images.Tail(), Members: b.roster.Members, Generation: b.generation,
	}, b.calls)
	b.steward = membership.NewSteward(membership.StewardConfig{
		ClusterID: b.cfg.ClusterID, Log: b.consensus.Client, Images: b.images, Peers: b.pool,
		Members: b.roster.Members, Generation: b.generation, Decide: b.decisions.Do,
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

// generation returns the log that this broker's replica belongs to; ok is false on an observer.
func (b *Broker) generation() (g observer.Generation, ok bool) {
	g.Incarnation = b.consensus.Incarnation
	if b.observer != nil {
		if b.observer.Observing() {
			return g, false
		}
		view, _ := b.observer.View()
		g.Incarnation = view.Generation.Incarnation
	}
	if b.consensus.Chain == nil {
		g.Backend = b.consensus.Describe().Backend
		return g, true
	}
	current, ok := b.consensus.Chain.Generation()
	g.Number, g.Backend = current.Number, current.Backend
	return g, ok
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

// runMembership keeps this node's place in the metadata log until ctx ends. On an observer, that
// begins with waiting to be given a replica.
func (b *Broker) runMembership(ctx context.Context) error {
	role := b.cfg.Role
	if b.candidate != nil {
		var err error
		if role, err = b.candidate.Await(ctx); ctx.Err() != nil {
			return nil //nolint:nilerr // the broker is stopping
		} else if err != nil {
			return err
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	if b.cluster != nil && b.consensus.ReplicaID != 0 {
		g.Go(func() error { return b.removalWatch().Run(ctx) })
		g.Go(func() error { return b.steward.Run(ctx) })
	}
	g.Go(func() error {
		if b.observer != nil && b.observer.TurnLocal(ctx) != nil || b.consensus.Settled == nil {
			return nil //nolint:nilerr // TurnLocal fails only if the broker is stopping
		}
		return b.promotion(role).Run(ctx)
	})
	return g.Wait()
}

func (b *Broker) removalWatch() *membership.RemovalWatch {
	w := &membership.RemovalWatch{
		Self:        b.cfg.Member(),
		Replica:     b.consensus.ReplicaID,
		Leadership:  func() (consensus.Leadership, <-chan struct{}) { return b.consensus.LeaderFor(consensus.Metadata) },
		Brokers:     b.registeredAddresses,
		Generations: func() []observer.Generation { return nil },
		Log:         b.log,
	}
	if log := b.consensus.Chain; log != nil {
		// A promoted observer's client still knows a leader while its replica waits for one.
		w.Leadership = func() (consensus.Leadership, <-chan struct{}) { return log.LeaderFor(consensus.Metadata) }
		w.Generations = func() (all []observer.Generation) {
			state := log.State()
			for _, g := range []*chain.Generation{&state.Current, state.Next, state.Previous} {
				if g != nil {
					all = append(all, observer.Generation{Number: g.Number, Backend: g.Backend})
				}
			}
			return all
		}
	}
	return w
}

func (b *Broker) promotion(role membership.Role) *membership.Promotion {
	return &membership.Promotion{
		Self:      b.self(),
		Role:      role,
		ClusterID: b.cfg.ClusterID,
		AskLeader: b.quorum().AskLeader,
		Fenced:    b.registration.Load().Fenced,
		Settled:   b.consensus.Settled,
		Log:       b.log.With("component", "learner"),
	}
}

// operatedLog is the metadata log as the admin listener changes it.
type operatedLog struct {
	consensus.Client
	steward *membership.Steward
}

// ChangeMembers also accepts an observer's replica id.
func (l operatedLog) ChangeMembers(ctx context.Context, _ consensus.GroupID, expectConfigIndex uint64, changes []consensus.Change) (consensus.Membership, error) {
	return l.steward.ChangeMembers(ctx, expectConfigIndex, changes)
}

// buildLocator lets the members of the metadata log find each other at new addresses.
func (b *Broker) buildLocator() {
	if b.consensus.Chain == nil || b.cfg.ClusterBind == "" {
		return
	}
	b.locator = locator.New(locator.Config{
		Cluster: func() string {
			g, _ := b.generation()
			return consensus.ClusterIncarnation(b.cfg.ClusterID, g.Incarnation)
		},
		BrokerID: b.cfg.BrokerID, ReplicaID: b.consensus.ReplicaID, Listener: b.cfg.ClusterAdvertise,
		Seeds: slices.Sorted(maps.Keys(b.cfg.Peers)), Log: b.consensus.Chain, Peers: b.pool,
	}, b.calls, b.log)
}
