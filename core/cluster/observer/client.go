package observer

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// catchUpPoll is how often TurnLocal checks the local replica's progress.
	catchUpPoll = 50 * time.Millisecond
	// maxAddresses bounds how many addresses are kept besides those of the current members.
	maxAddresses = 256
)

// Config describes an observer.
type Config struct {
	ClusterID string
	BrokerID  int32
	// ReplicaID identifies the node's disk. FirstReplicaID, if set, is an earlier id under which it may still be registered.
	ReplicaID, FirstReplicaID uint64
	// HasPartitions protects the node's partitions: Run fails with ErrUnknownDisk if the disk is not registered.
	HasPartitions bool
	// PollWait is how long an idle fetch waits at its source. The observer leaves a source that is silent for twice as
	// long, so PollWait should be a third of the broker's session timeout. It is capped at ten seconds.
	PollWait time.Duration
	// Brokers returns the ids of the brokers that can be reached without Client.Address.
	Brokers func() []int32
	// Remembered holds the addresses that Remember last stored, in an earlier run.
	Remembered map[int32]string
	// Remember stores the members' addresses, so that the node finds the cluster at its next start
	// even if the brokers in its config file are gone.
	Remember func(map[int32]string) error
	// Enter, if set, prepares the node for the cluster's incarnation. It is called once, before the broker learns of a
	// leader and so before it registers. Run returns its error.
	Enter func(incarnation string) error
}

// Client is the metadata log of a broker that has no replica of it. It implements consensus.Client:
// by asking other brokers at first, and by passing every call to the local replica after TurnLocal.
type Client struct {
	cfg         Config
	local       consensus.Client
	peers       interbroker.Caller
	log         *slog.Logger
	started     time.Time
	fetched     chan struct{} // capacity 1; signals an addition to the backlog
	turnedLocal chan struct{} // closed, with mu held, when the local replica takes over

	mu             sync.Mutex
	backlog        backlog
	view           View
	addresses      map[int32]string // addresses of brokers that are or were members
	leaderChanged  chan struct{}    // closed when the view's term or leader changes
	membersChanged chan struct{}    // closed when the view's members or their addresses change
}

// New returns the client of an observer. local is not used before TurnLocal, except for certificates.
func New(cfg Config, local consensus.Client, peers interbroker.Caller, log *slog.Logger) *Client {
	cfg.PollWait = min(cfg.PollWait, maxWait)
	c := &Client{
		cfg: cfg, local: local, peers: peers, log: log.With("component", "observer"), started: time.Now(),
		fetched: make(chan struct{}, 1), turnedLocal: make(chan struct{}),
		addresses: map[int32]string{}, leaderChanged: make(chan struct{}), membersChanged: make(chan struct{}),
	}
	c.addAddresses(cfg.Remembered)
	return c
}

// Run fetches until ctx ends or the local replica takes over, and then returns nil. An error
// means that the broker must stop.
func (c *Client) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var helper sync.WaitGroup
	defer helper.Wait()
	defer cancel()
	helper.Go(func() {
		defer cancel()
		c.remember(ctx)
	})
	return (&fetcher{Client: c, sources: newSources(c.cfg.BrokerID)}).run(ctx)
}

// remember stores the members' addresses until ctx ends or the local replica takes over. It has a
// goroutine of its own, because a slow disk must not hold up the fetches.
func (c *Client) remember(ctx context.Context) {
	for stored := c.cfg.Remembered; ; {
		view, changed := c.View()
		if len(view.Addresses) > 0 && !maps.Equal(view.Addresses, stored) {
			if err := c.cfg.Remember(view.Addresses); err != nil {
				c.log.Warn("cannot store the members' addresses; the next start depends on cluster/peers", "error", err)
			}
			stored = view.Addresses
		}
		select {
		case <-changed:
		case <-c.turnedLocal:
			return
		case <-ctx.Done():
			return
		}
	}
}

// View returns the newest view that a source has reported, and a channel that is closed when the members or their
// addresses change. The caller must not modify the view.
func (c *Client) View() (View, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.view, c.membersChanged
}

// Address returns the address at which a member was last reported, or "".
func (c *Client) Address(broker int32) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isLocal() {
		return "" // no longer kept up to date
	}
	return c.addresses[broker]
}

// Observing reports whether the local replica has yet to take over.
func (c *Client) Observing() bool { return !c.isLocal() }

func (c *Client) isLocal() bool {
	select {
	case <-c.turnedLocal:
		return true
	default:
		return false
	}
}

// TurnLocal hands over to the local replica, which must be running. It first waits until the replica has everything that
// was fetched. It fails only if ctx ends, and must not be called again after it succeeds.
func (c *Client) TurnLocal(ctx context.Context) error {
	for ; ctx.Err() == nil; sleep.For(ctx, catchUpPoll) {
		s, err := c.local.Status(ctx, consensus.Metadata)
		if err == nil && s.Leadership.Leader != consensus.NoLeader && c.tryTurnLocal(min(s.CommitIndex, s.LastIndex)) {
			return nil
		}
	}
	return ctx.Err()
}

func (c *Client) tryTurnLocal(position uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if position < c.backlog.end || !c.backlog.empty() {
		return false
	}
	close(c.turnedLocal)
	signal(&c.leaderChanged)
	return true
}

// adopt updates the client's view from a source's. It returns false, and takes only the addresses and OnStore, if the source
// has no leader or an outdated one.
func (c *Client) adopt(v View) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.view
	// Terms compare only within a generation: the old log holds elections until it is retired.
	age := cmp.Or(cmp.Compare(v.Generation.Number, old.Generation.Number), cmp.Compare(v.Term, old.Term))
	if v.Leader == consensus.NoLeader || age < 0 {
		c.addAddressesLocked(v.Addresses, false)
		c.view.OnStore = old.OnStore || v.OnStore // the broker applies this source's entries
		return false
	}
	if age == 0 && v.ConfigIndex < old.ConfigIndex {
		c.view.Leader = v.Leader // the source has yet to see the latest change of members
	} else {
		c.view = v
		c.addAddressesLocked(v.Addresses, true)
	}
	if age != 0 || v.Leader != old.Leader {
		signal(&c.leaderChanged)
	}
	if !slices.Equal(c.view.Members, old.Members) || !maps.Equal(c.view.Addresses, old.Addresses) {
		signal(&c.membersChanged)
	}
	return true
}

func (c *Client) forgetLeader() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view.Leader != consensus.NoLeader {
		c.view.Leader = consensus.NoLeader
		signal(&c.leaderChanged)
	}
}

func (c *Client) addAddresses(addresses map[int32]string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.addAddressesLocked(addresses, false)
}

// addAddressesLocked records the members' addresses. If current is false, the source may be out of date, so its addresses
// overwrite known ones only while the client has no leader.
func (c *Client) addAddressesLocked(addresses map[int32]string, current bool) {
	if current && len(c.addresses) >= maxAddresses {
		clear(c.addresses)
	}
	for id, address := range addresses {
		if current || len(c.addresses) < maxAddresses && (c.addresses[id] == "" || c.view.Leader == consensus.NoLeader) {
			c.addresses[id] = address
		}
	}
}

// memberBrokers returns the brokers of the members, as far as they are known.
func (c *Client) memberBrokers() (ids []int32) {
	view, _ := c.View()
	for _, m := range view.Members {
		ids = append(ids, m.BrokerID)
	}
	return ids
}

// knownBrokers returns every broker that has an address. Those that a source has reported come first, because they are
// likely to be members.
func (c *Client) knownBrokers() []int32 {
	others := c.cfg.Brokers()
	slices.Sort(others)
	c.mu.Lock()
	defer c.mu.Unlock()
	others = slices.DeleteFunc(slices.Compact(others), func(id int32) bool { return c.addresses[id] != "" })
	return append(slices.Sorted(maps.Keys(c.addresses)), others...)
}

// signal closes a channel and replaces it.
func signal(ch *chan struct{}) {
	close(*ch)
	*ch = make(chan struct{})
}
