package rediscovery

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/interbroker"
)

// trio is three members whose log lists them at old1 to old3. Only node 1 is in their files.
type trio struct {
	nodes   []*node
	members []consensus.Member
	fixed   bool
}

// node is the log, the backend and the pool of one locator.
type node struct {
	consensus.Client
	*trio
	locator          *Locator
	calls            interbroker.Calls
	replicas         map[uint64]*replica
	cluster, address string
	lead             consensus.Leadership
	redirects        []string
}

func newTrio(addresses ...string) *trio {
	c := &trio{}
	for i, address := range addresses {
		id, n := int32(i+1), &node{trio: c, calls: interbroker.Calls{}, address: address}
		n.locator = New(Config{
			Cluster: func() string { return n.cluster }, BrokerID: id, ReplicaID: uint64(id), Listener: address, Seeds: []int32{1}, Log: n, Peers: n,
		}, n.calls, slog.New(slog.DiscardHandler))
		c.nodes, c.members = append(c.nodes, n), append(c.members, consensus.Member{ReplicaID: uint64(id), BrokerID: id, Address: fmt.Sprint("old", id)})
	}
	return c
}

func (c *trio) run(ctx context.Context) {
	for range 10 {
		time.Sleep(interval)
		for _, n := range c.nodes {
			n.replicas = n.locator.review(ctx, n.replicas)
		}
	}
}

func addressesOf(members []consensus.Member) string {
	return fmt.Sprint(members[0].Address, " ", members[1].Address, " ", members[2].Address)
}

func (n *node) Running() []backendswitch.Running {
	return []backendswitch.Running{{Role: "current", Client: n}}
}
func (n *node) Addresses() []string { return []string{n.address} }

func (n *node) LeaderFor(consensus.GroupID) (consensus.Leadership, <-chan struct{}) {
	return n.lead, nil
}

func (n *node) Members(context.Context, consensus.GroupID) (consensus.Membership, error) {
	return consensus.Membership{Members: slices.Clone(n.members)}, nil
}

func (n *node) ChangeMembers(_ context.Context, _ consensus.GroupID, _ uint64, changes []consensus.Change) (consensus.Membership, error) {
	if n.fixed {
		return consensus.Membership{}, consensus.ErrUnsupported
	}
	n.members[changes[0].Member.BrokerID-1] = changes[0].Member
	return consensus.Membership{}, nil
}

func (n *node) Redirect(_ context.Context, _ consensus.GroupID, members []consensus.Member) error {
	n.redirects = append(n.redirects, addressesOf(members))
	return nil
}

func (n *node) Misdirected(int32, string) {}

func (n *node) Call(ctx context.Context, broker int32, _, name string, args, result any) ([]byte, error) {
	to := n.nodes[broker-1]
	if broker != 1 && n.locator.Listener(broker) != to.address {
		return nil, interbroker.ErrUnreachable
	}
	req, err := interbroker.SealCall(name, args)
	if err != nil {
		return nil, err
	}
	return interbroker.OpenCall(to.calls.Answer(ctx, req), result)
}

func TestAllMembersMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const want = "new1 new2 new3"
		c := newTrio("new1", "new2", "new3")
		c.run(t.Context())
		for _, n := range c.nodes {
			if n.lead.Leader = 2; !slices.Equal(n.redirects, []string{want}) {
				t.Errorf("%s was reopened with %q, want once with %q", n.address, n.redirects, want)
			}
		}
		c.nodes[1].lead.Role = consensus.LeaderReady
		c.run(t.Context())
		if addressesOf(c.members) != want {
			t.Errorf("the log lists %s, want %s", addressesOf(c.members), want)
		}
		c.members[2].Address, c.nodes[2].lead = "planned", consensus.Leadership{}
		c.run(t.Context())
		if c.members[2].Address != "planned" {
			t.Error("an operator's change was undone")
		}
	})
}

func TestOneMemberMoves(t *testing.T) {
	for name, tt := range map[string]struct {
		fixed           bool
		cluster, listed string
		redirects       int
	}{
		"the leader records it":             {listed: "new3"},
		"fixed members need a reopening":    {fixed: true, listed: "old3", redirects: 1},
		"another cluster's node is ignored": {cluster: "other", listed: "old3"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newTrio("old1", "old2", "new3")
			c.fixed, c.nodes[2].cluster = tt.fixed, tt.cluster
			c.nodes[0].lead, c.nodes[1].lead.Leader = consensus.Leadership{Leader: 1, Role: consensus.LeaderReady}, 1
			c.run(t.Context())
			if c.members[2].Address != tt.listed || len(c.nodes[0].redirects) != tt.redirects {
				t.Errorf("%s: the log lists %s, and the leader was reopened with %q", name, addressesOf(c.members), c.nodes[0].redirects)
			}
		})
	}
}
