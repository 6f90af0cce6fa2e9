package observer

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/quorate/quorate/consensus"
)

var _ consensus.Client = (*Client)(nil)

// HealthState is an observer's consensus.Health.State.
const HealthState = "observer"

// errObserver is returned by the operations that only the leader can perform.
var errObserver = fmt.Errorf("%w: this node is an observer", consensus.ErrNotLeader)

// Describe implements consensus.Client. An observer knows only the name of the members' backend, and whether it is on a store.
func (c *Client) Describe() consensus.Description {
	if c.isLocal() {
		return c.local.Describe()
	}
	view, _ := c.View()
	d := consensus.Description{Backend: view.Generation.Backend}
	if view.OnStore {
		d.Capabilities = append(d.Capabilities, consensus.CapExternalStore)
	}
	return d
}

// LeaderFor implements consensus.Client. An observer has the role of a learner.
func (c *Client) LeaderFor(g consensus.GroupID) (consensus.Leadership, <-chan struct{}) {
	c.mu.Lock()
	lead, changed := consensus.Leadership{Term: c.view.Term, Leader: c.view.Leader, Role: consensus.Learner}, c.leaderChanged
	c.mu.Unlock()
	if c.isLocal() {
		return c.local.LeaderFor(g)
	}
	return lead, changed
}

// Propose implements consensus.Client.
func (c *Client) Propose(ctx context.Context, p consensus.Proposal) consensus.Result {
	if c.isLocal() {
		return c.local.Propose(ctx, p)
	}
	return consensus.Result{Outcome: consensus.Rejected, Err: errObserver}
}

// ReadIndex implements consensus.Client. An observer asks the leader.
func (c *Client) ReadIndex(ctx context.Context, g consensus.GroupID) (index, term uint64, err error) {
	if c.isLocal() {
		return c.local.ReadIndex(ctx, g)
	}
	view, _ := c.View()
	at := slices.IndexFunc(view.Members, func(m consensus.Member) bool { return m.ReplicaID == view.Leader })
	if at < 0 {
		return 0, 0, fmt.Errorf("%w: this observer does not know of a leader", consensus.ErrNoQuorum)
	}
	var resp readIndexResponse
	if _, err := c.peers.Call(ctx, view.Members[at].BrokerID, readIndexLane, readIndexCall, struct{}{}, &resp); err != nil {
		return 0, 0, fmt.Errorf("%w: ask the leader for its position: %w", consensus.ErrUnavailable, err)
	}
	return resp.Index, resp.Term, nil
}

// SaveSnapshot implements consensus.Client.
func (c *Client) SaveSnapshot(ctx context.Context, g consensus.GroupID, m consensus.SnapshotMeta, r io.Reader) error {
	if c.isLocal() {
		return c.local.SaveSnapshot(ctx, g, m, r)
	}
	return fmt.Errorf("%w: an observer stores no snapshots", consensus.ErrUnsupported)
}

// SnapshotWanted implements consensus.Client.
func (c *Client) SnapshotWanted(g consensus.GroupID) (minIndex uint64, changed <-chan struct{}) {
	if c.isLocal() {
		return c.local.SnapshotWanted(g)
	}
	return 0, c.turnedLocal
}

// Members implements consensus.Client.
func (c *Client) Members(ctx context.Context, g consensus.GroupID) (consensus.Membership, error) {
	if c.isLocal() {
		return c.local.Members(ctx, g)
	}
	view, _ := c.View()
	return consensus.Membership{Members: slices.Clone(view.Members), ConfigIndex: view.ConfigIndex}, nil
}

// Status implements consensus.Client. An observer reports the position that it has fetched.
func (c *Client) Status(ctx context.Context, g consensus.GroupID) (consensus.Status, error) {
	if c.isLocal() {
		return c.local.Status(ctx, g)
	}
	lead, _ := c.LeaderFor(g)
	c.mu.Lock()
	defer c.mu.Unlock()
	return consensus.Status{Leadership: lead, LastIndex: c.backlog.end, CommitIndex: c.backlog.end}, nil
}

// ChangeMembers implements consensus.Client.
func (c *Client) ChangeMembers(ctx context.Context, g consensus.GroupID, expectConfigIndex uint64, changes []consensus.Change) (consensus.Membership, error) {
	if c.isLocal() {
		return c.local.ChangeMembers(ctx, g, expectConfigIndex, changes)
	}
	return consensus.Membership{}, errObserver
}

// TransferLeadership implements consensus.Client.
func (c *Client) TransferLeadership(ctx context.Context, g consensus.GroupID, to uint64) error {
	if c.isLocal() {
		return c.local.TransferLeadership(ctx, g, to)
	}
	return errObserver
}

// Metrics implements consensus.Client.
func (c *Client) Metrics(ctx context.Context) ([]consensus.Metric, error) {
	if c.isLocal() {
		return c.local.Metrics(ctx)
	}
	return nil, consensus.ErrUnsupported
}

// ReloadPeerTLS implements consensus.Client.
func (c *Client) ReloadPeerTLS(ctx context.Context, tls consensus.PeerTLS) error {
	return c.local.ReloadPeerTLS(ctx, tls)
}

// Health implements consensus.Client.
func (c *Client) Health() consensus.Health {
	if c.isLocal() {
		return c.local.Health()
	}
	return consensus.Health{State: HealthState, Since: c.started}
}
