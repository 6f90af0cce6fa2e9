package cluster

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/sim/shim"
)

const maxGroups = 64

// carrier is a backend's process for topics: a plugin for each open group. It implements loglet.Backend.
type carrier struct {
	owner   *process
	backend *backend
	stop    context.CancelFunc // ends the groups
	start   func(*plugin)
	failed  chan error // capacity 1; ends Run
	running sync.WaitGroup

	mu     sync.Mutex
	open   map[consensus.GroupID]*plugin
	opened chan struct{} // closed and replaced when open changes
	exited bool
}

func newCarrier(owner *process, b *backend) *carrier {
	ctx, stop := context.WithCancel(owner.alive)
	c := &carrier{owner: owner, backend: b, stop: stop, failed: make(chan error, 1), open: map[consensus.GroupID]*plugin{}, opened: make(chan struct{})}
	c.start = func(p *plugin) {
		c.running.Go(func() { _ = p.Run(ctx) }) // a group ends only if it is destroyed or the carrier fails
	}
	return c
}

// fail ends the process and its supervision. The broker has to launch another.
func (c *carrier) fail(err error) {
	c.change(func() {
		if !c.exited {
			c.failed <- err
		}
		c.exited = true
		for _, g := range slices.Sorted(maps.Keys(c.open)) {
			c.open[g].locked(func() { c.open[g].exit(err) })
		}
	})
}

func (c *carrier) Run(ctx context.Context) (err error) {
	select {
	case err = <-c.failed:
	case <-ctx.Done():
	case <-c.owner.alive.Done():
	}
	c.change(func() { c.exited = true })
	c.stop()
	c.running.Wait()
	c.owner.m.groups.release(c)
	return err
}

func (c *carrier) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
	close(c.opened)
	c.opened = make(chan struct{})
}

// group returns an open group, or nil and a channel that is closed when it may be open.
func (c *carrier) group(g consensus.GroupID) (*plugin, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open[g], c.opened
}

// call is a request to the process as a whole.
func (c *carrier) call(ctx context.Context, f func() error) error {
	m, ill := c.owner.m, &c.owner.carriers
	if !sleep.For(ctx, ill.paused.left()+m.c.seed.latency(syncLatency, m.host)) {
		return fmt.Errorf("%w: %w", consensus.ErrTimeout, ctx.Err())
	}
	shim.Yield()
	err := consensus.ErrUnavailable
	c.change(func() {
		if !c.exited && c.owner.alive.Err() == nil && ill.down.left() == 0 {
			err = f()
		}
	})
	return err
}

func (c *carrier) OpenGroup(ctx context.Context, spec consensus.GroupSpec) error {
	return c.call(ctx, func() error {
		m := c.owner.m
		if c.open[spec.ID] != nil {
			return nil
		}
		if len(c.open) == maxGroups {
			return consensus.ErrGroupLimit
		}
		dir, revived := m.groups.open(c.backend, spec)
		if revived {
			m.c.history.violate(logsStayDiscarded, anyPartition, "%v creates loglet %d again, and has forgotten its votes and entries", m, spec.ID)
		}
		if dir == nil {
			return fmt.Errorf("recover group %d: %w", spec.ID, consensus.ErrDataIncompatible)
		}
		dir.retain = spec.Tuning.RetainEntries
		c.open[spec.ID] = m.c.quorum.add(&plugin{
			owner: c.owner, backend: c.backend, habits: c.backend.habits, group: spec.ID, dir: dir,
			address: carrierAddress(m.host, c.backend), ailments: &c.owner.carriers,
		})
		c.start(c.open[spec.ID])
		return nil
	})
}

// DestroyGroup removes the labels first, as a real node does.
func (c *carrier) DestroyGroup(ctx context.Context, g consensus.GroupID) error {
	if err := c.owner.alive.Err(); err != nil {
		return err
	}
	m := c.owner.m
	m.groups.label(c.backend.name, g, nil)
	var destroyed *directory
	err := c.call(ctx, func() error {
		if p := c.open[g]; p != nil {
			p.locked(func() { p.exit(consensus.ErrGroupNotFound) })
			delete(c.open, g)
		}
		m.c.trace.add(m.String(), anyPartition, "destroys loglet %d on %s", g, c.backend.name)
		destroyed = m.groups.destroy(c.backend, g)
		return nil
	})
	if destroyed != nil {
		m.auditDestroyed(g, destroyed)
	}
	return err
}

// RetireGroup fails, because no simulated backend has an external store.
func (c *carrier) RetireGroup(context.Context, consensus.GroupID) error {
	return consensus.ErrUnsupported
}

func (c *carrier) Groups(ctx context.Context) (groups []consensus.GroupID, err error) {
	err = c.call(ctx, func() error {
		groups = c.owner.m.groups.list(c.backend)
		return nil
	})
	return groups, err
}

func (c *carrier) Describe() consensus.Description {
	d := consensus.Description{Backend: c.backend.name, Version: "1", Capabilities: []consensus.Capability{consensus.CapMultiGroup}, Limits: consensus.Limits{
		MaxGroups: maxGroups, MaxMembers: maxMembers, MaxProposalBytes: maxProposalBytes, MaxInflightProposals: 1024, MaxInflightBytes: 64 << 20,
	}}
	if !c.backend.habits.keepsLead {
		d.Capabilities = append(d.Capabilities, consensus.CapLeaderTransfer)
	}
	return d
}

func (c *carrier) Health() consensus.Health {
	if c.owner.carriers.down.left() > 0 {
		return consensus.Health{State: "backoff", LastExit: "signal: killed"}
	}
	h := consensus.Health{State: "running"}
	for _, p := range c.owner.m.c.quorum.find(func(p *plugin) bool { return p.ailments == &c.owner.carriers && p.backend == c.backend }) {
		if group := p.Health(); group.SyncAge > h.SyncAge {
			h = group
		}
	}
	return h
}

func (c *carrier) LeaderFor(g consensus.GroupID) (consensus.Leadership, <-chan struct{}) {
	p, opened := c.group(g)
	if p == nil {
		return consensus.Leadership{}, opened
	}
	return p.LeaderFor(g)
}

func (c *carrier) SnapshotWanted(g consensus.GroupID) (uint64, <-chan struct{}) {
	p, opened := c.group(g)
	if p == nil {
		return 0, opened
	}
	return p.SnapshotWanted(g)
}

func (c *carrier) Enqueue(request consensus.Proposal) <-chan consensus.Result {
	if p, _ := c.group(request.Group); p != nil {
		return p.Enqueue(request)
	}
	result := make(chan consensus.Result, 1)
	result <- consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrGroupNotFound}
	return result
}

func (c *carrier) Propose(ctx context.Context, request consensus.Proposal) consensus.Result {
	if p, _ := c.group(request.Group); p != nil {
		return p.Propose(ctx, request)
	}
	return consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrGroupNotFound}
}

// with calls f if a group is open.
func (c *carrier) with(g consensus.GroupID, f func(*plugin) error) error {
	if p, _ := c.group(g); p != nil {
		return f(p)
	}
	return consensus.ErrGroupNotFound
}

func (c *carrier) Subscribe(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	return c.with(g, func(p *plugin) error { return p.Subscribe(ctx, g, from, handle) })
}

func (c *carrier) SaveSnapshot(ctx context.Context, g consensus.GroupID, m consensus.SnapshotMeta, r io.Reader) error {
	return c.with(g, func(p *plugin) error { return p.SaveSnapshot(ctx, g, m, r) })
}

func (c *carrier) TransferLeadership(ctx context.Context, g consensus.GroupID, to uint64) error {
	return c.with(g, func(p *plugin) error { return p.TransferLeadership(ctx, g, to) })
}

func (c *carrier) Snapshot(ctx context.Context, g consensus.GroupID) (m consensus.SnapshotMeta, r io.ReadCloser, err error) {
	err = c.with(g, func(p *plugin) error { m, r, err = p.Snapshot(ctx, g); return err })
	return m, r, err
}

func (c *carrier) ReadIndex(ctx context.Context, g consensus.GroupID) (index, term uint64, err error) {
	err = c.with(g, func(p *plugin) error { index, term, err = p.ReadIndex(ctx, g); return err })
	return index, term, err
}

func (c *carrier) Members(ctx context.Context, g consensus.GroupID) (m consensus.Membership, err error) {
	err = c.with(g, func(p *plugin) error { m, err = p.Members(ctx, g); return err })
	return m, err
}

func (c *carrier) Status(ctx context.Context, g consensus.GroupID) (s consensus.Status, err error) {
	err = c.with(g, func(p *plugin) error { s, err = p.Status(ctx, g); return err })
	return s, err
}

func (c *carrier) ChangeMembers(context.Context, consensus.GroupID, uint64, []consensus.Change) (consensus.Membership, error) {
	return consensus.Membership{}, consensus.ErrUnsupported
}

func (c *carrier) Metrics(context.Context) ([]consensus.Metric, error) {
	return nil, consensus.ErrUnsupported
}

func (c *carrier) ReloadPeerTLS(context.Context, consensus.PeerTLS) error {
	return consensus.ErrUnsupported
}
