package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	sdkstored "github.com/quorate/quorate/consensus/sdk/stored"
	"github.com/quorate/quorate/consensus/sdk/watched"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/sim/shim"
)

const (
	// databaseBackend names the backend that keeps its logs in a database.
	databaseBackend  = "database"
	databaseElection = 500 * time.Millisecond
	// databasePause is the time between two attempts to use a database that does not answer.
	databasePause = 200 * time.Millisecond
)

// databasePlugin runs the SDK's real backend for stores, and does the work of the SDK's server and of the host. It implements
// backendswitch.Backend and loglet.Backend. The backend has no directory, so a restart makes it forget that its store has lost entries.
type databasePlugin struct {
	owner   *process
	backend consensus.Backend
	life    context.Context
	stop    context.CancelFunc
	running sync.WaitGroup // a goroutine for each open log

	mu     sync.Mutex
	logs   map[consensus.GroupID]*databaseLog
	opened watched.Value[struct{}]
}

// databaseLog is an open group. It outlives reloads of the plugin.
type databaseLog struct {
	group  watched.Value[consensus.Group] // nil during a reload
	lead   watched.Value[consensus.Leadership]
	reload chan struct{} // capacity 1
	close  context.CancelFunc
	closed chan struct{}

	mu             sync.Mutex
	term, sequence uint64 // of the last proposal
}

// newDatabasePlugin starts a plugin without groups. mark sets the logs for topics apart from the metadata log.
func (p *process) newDatabasePlugin(mark string) (*databasePlugin, error) {
	backend := sdkstored.New(sdkstored.Driver[struct{}]{
		Name: databaseBackend, Version: "1", MaxValueBytes: 16 << 10,
		Connect: func(context.Context, struct{}) (sdkstored.Store, error) { return databaseConn{p}, nil },
	})
	err := backend.Start(p.alive, consensus.StartConfig{
		ClusterID: p.founding + mark, ReplicaID: p.replicaID, BrokerID: int32(p.m.host), Timing: consensus.Timing{ElectionTimeout: databaseElection},
	})
	if err != nil {
		return nil, err
	}
	d := &databasePlugin{owner: p, backend: backend, logs: map[consensus.GroupID]*databaseLog{}}
	d.life, d.stop = context.WithCancel(p.alive)
	p.m.site.adopt(d)
	return d, nil
}

func (d *databasePlugin) Run(ctx context.Context) error {
	select {
	case <-ctx.Done():
	case <-d.life.Done():
	}
	d.shutDown()
	return nil
}

func (d *databasePlugin) shutDown() {
	d.stop()
	d.running.Wait()
}

// reload opens the groups again, as the new process of a plugin whose options have changed would.
func (d *databasePlugin) reload() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(d.logs)) {
		select {
		case d.logs[id].reload <- struct{}{}:
		default:
		}
	}
}

func (d *databasePlugin) log(id consensus.GroupID) *databaseLog {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.logs[id]
}

func (d *databasePlugin) OpenGroup(ctx context.Context, spec consensus.GroupSpec) error {
	if d.log(spec.ID) != nil {
		return nil
	}
	g, err := d.backend.OpenGroup(ctx, spec)
	if err != nil {
		return err
	}
	if d.life.Err() != nil {
		return errors.Join(consensus.ErrShuttingDown, g.Close())
	}
	life, cancel := context.WithCancel(d.life)
	l := &databaseLog{reload: make(chan struct{}, 1), close: cancel, closed: make(chan struct{})}
	l.group.Set(g)
	d.mu.Lock()
	d.logs[spec.ID] = l
	d.mu.Unlock()
	d.running.Go(func() { d.keepOpen(life, l, spec, g) })
	d.opened.Wake()
	if spec.ID != consensus.Metadata {
		d.owner.m.groups.open(d.owner.m.c.plan.backend(databaseBackend), consensus.GroupSpec{ID: spec.ID, Mode: consensus.OpenBootstrap}) // for its labels
	}
	return nil
}

// keepOpen shows a group's leadership, and opens the group again after each reload.
func (d *databasePlugin) keepOpen(ctx context.Context, l *databaseLog, spec consensus.GroupSpec, g consensus.Group) {
	defer close(l.closed)
	if spec.Mode == consensus.OpenBootstrap {
		spec.Mode = consensus.OpenRecover
	}
	for g != nil {
		l.group.Set(g)
		term := d.showLeadership(ctx, l, spec.ID, g)
		l.group.Set(nil)
		l.lead.Set(consensus.Leadership{Term: term})
		_ = g.Close() // it never fails
		for g = nil; g == nil && sleep.For(ctx, databasePause); {
			g, _ = d.backend.OpenGroup(ctx, spec) // a host keeps trying
		}
	}
}

// showLeadership returns the last term when the group is to be closed.
func (d *databasePlugin) showLeadership(ctx context.Context, l *databaseLog, id consensus.GroupID, g consensus.Group) uint64 {
	m := d.owner.m
	for {
		shim.Yield()
		lead, changed := g.Leadership()
		if lead.Role == consensus.LeaderReady {
			m.c.trace.add(m.String(), anyPartition, "wins term %d of group %d in %v", lead.Term, id, m.site.database.Load())
		}
		l.lead.Set(lead)
		select {
		case <-changed:
		case <-l.reload:
			return lead.Term
		case <-ctx.Done():
			return lead.Term
		}
	}
}

func (d *databasePlugin) DestroyGroup(ctx context.Context, id consensus.GroupID) error {
	d.owner.m.groups.label(databaseBackend, id, nil)
	return d.end(ctx, id, consensus.Group.Destroy)
}

func (d *databasePlugin) RetireGroup(ctx context.Context, id consensus.GroupID) error {
	return d.end(ctx, id, func(g consensus.Group) error { return g.(consensus.Retirer).Retire() }) //nolint:errcheck // a backend on a store is one
}

func (d *databasePlugin) end(ctx context.Context, id consensus.GroupID, end func(consensus.Group) error) error {
	if l := d.log(id); l != nil {
		d.mu.Lock()
		delete(d.logs, id)
		d.mu.Unlock()
		l.close()
		<-l.closed
	}
	g, err := d.backend.OpenGroup(ctx, consensus.GroupSpec{ID: id, Mode: consensus.OpenJoin})
	if err != nil {
		return err
	}
	if err := end(g); err != nil {
		return err
	}
	m := d.owner.m
	m.c.trace.add(m.String(), anyPartition, "ends group %d", id)
	m.groups.destroy(m.c.plan.backend(databaseBackend), id)
	return nil
}

// group returns a group that can be used now.
func (d *databasePlugin) group(id consensus.GroupID) (consensus.Group, error) {
	shim.Yield()
	l := d.log(id)
	if l == nil {
		return nil, consensus.ErrGroupNotFound
	}
	if g, _ := l.group.Get(); g != nil {
		return g, nil
	}
	return nil, consensus.ErrUnavailable
}

// Describe conceals the store from a broker that is to lead without a lease.
func (d *databasePlugin) Describe() consensus.Description {
	described := d.backend.Describe()
	if d.owner.m.site.unleased.Load() {
		described.Capabilities = slices.DeleteFunc(slices.Clone(described.Capabilities), func(c consensus.Capability) bool { return c == consensus.CapExternalStore })
	}
	return described
}

func (d *databasePlugin) LeaderFor(id consensus.GroupID) (consensus.Leadership, <-chan struct{}) {
	_, opened := d.opened.Get()
	if l := d.log(id); l != nil {
		return l.lead.Get()
	}
	return consensus.Leadership{}, opened
}

func (d *databasePlugin) Enqueue(p consensus.Proposal) <-chan consensus.Result {
	result := make(chan consensus.Result, 1)
	g, err := d.group(p.Group)
	if err == nil {
		err = d.log(p.Group).admit(g, p)
	}
	if err != nil {
		result <- consensus.Result{Outcome: consensus.Rejected, Err: err}
		return result
	}
	g.Propose(p.Term, bytes.Clone(p.Data), func(r consensus.Result) { result <- r })
	return result
}

// admit checks a proposal's term and sequence number.
func (l *databaseLog) admit(g consensus.Group, p consensus.Proposal) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	lead, _ := g.Leadership()
	if l.term != lead.Term {
		l.term, l.sequence = lead.Term, 0
	}
	switch {
	case lead.Role != consensus.LeaderReady:
		return consensus.ErrNotLeader
	case p.Term != lead.Term:
		return consensus.ErrTermMismatch
	case p.Sequence != l.sequence+1:
		return consensus.ErrOutOfSequence
	}
	l.sequence++
	return nil
}

func (d *databasePlugin) Propose(ctx context.Context, p consensus.Proposal) consensus.Result {
	select {
	case result := <-d.Enqueue(p):
		return result
	case <-ctx.Done():
		return consensus.Result{Err: fmt.Errorf("%w: %w", consensus.ErrTimeout, ctx.Err())}
	}
}

func (d *databasePlugin) Subscribe(ctx context.Context, id consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	l := d.log(id)
	if l == nil {
		return consensus.ErrGroupNotFound
	}
	for ctx.Err() == nil {
		shim.Yield()
		g, reloaded := l.group.Get()
		var more <-chan struct{}
		if g != nil {
			entries, commit, next, err := g.Read(from, maxProposalBytes)
			if errors.Is(err, consensus.ErrStoreUnreachable) {
				sleep.For(ctx, databasePause)
				continue
			}
			if err != nil {
				return err
			}
			if len(entries) > 0 {
				if err := handle(consensus.Batch{Entries: cloneEntries(entries), Commit: commit}); err != nil {
					return err
				}
				from += uint64(len(entries))
				continue
			}
			more = next
		}
		select {
		case <-more:
		case <-reloaded:
		case <-l.closed:
			return consensus.ErrShuttingDown
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

func cloneEntries(entries []consensus.Entry) []consensus.Entry {
	entries = slices.Clone(entries)
	for i := range entries {
		entries[i].Data = bytes.Clone(entries[i].Data)
	}
	return entries
}

func (d *databasePlugin) ReadIndex(ctx context.Context, id consensus.GroupID) (index, term uint64, err error) {
	g, err := d.group(id)
	if err != nil {
		return 0, 0, err
	}
	return g.ReadIndex(ctx)
}

func (d *databasePlugin) SaveSnapshot(ctx context.Context, id consensus.GroupID, m consensus.SnapshotMeta, r io.Reader) error {
	g, err := d.group(id)
	if err != nil {
		return err
	}
	return g.SaveSnapshot(ctx, m, r)
}

func (d *databasePlugin) Snapshot(ctx context.Context, id consensus.GroupID) (consensus.SnapshotMeta, io.ReadCloser, error) {
	g, err := d.group(id)
	if err != nil {
		return consensus.SnapshotMeta{}, nil, err
	}
	return g.Snapshot(ctx)
}

func (d *databasePlugin) SnapshotWanted(id consensus.GroupID) (uint64, <-chan struct{}) {
	if g, err := d.group(id); err == nil {
		return g.SnapshotWanted()
	}
	_, opened := d.opened.Get()
	return 0, opened
}

func (d *databasePlugin) Members(_ context.Context, id consensus.GroupID) (consensus.Membership, error) {
	g, err := d.group(id)
	if err != nil {
		return consensus.Membership{}, err
	}
	return g.Members(), nil
}

func (d *databasePlugin) Status(_ context.Context, id consensus.GroupID) (consensus.Status, error) {
	g, err := d.group(id)
	if err != nil {
		return consensus.Status{}, err
	}
	return g.Status(), nil
}

func (d *databasePlugin) Health() consensus.Health {
	h := consensus.Health{State: "running"}
	if problem := d.backend.(consensus.StoreReporter).StoreProblem(); problem != nil { //nolint:errcheck // a backend on a store is one
		h.StoreProblem, h.StoreProblemKind = problem.Error(), consensus.StoreProblemKindOf(problem)
	}
	return h
}

func (*databasePlugin) ChangeMembers(context.Context, consensus.GroupID, uint64, []consensus.Change) (consensus.Membership, error) {
	return consensus.Membership{}, consensus.ErrUnsupported
}

func (*databasePlugin) TransferLeadership(context.Context, consensus.GroupID, uint64) error {
	return consensus.ErrUnsupported
}

func (*databasePlugin) Metrics(context.Context) ([]consensus.Metric, error) {
	return nil, consensus.ErrUnsupported
}

func (*databasePlugin) ReloadPeerTLS(context.Context, consensus.PeerTLS) error {
	return consensus.ErrUnsupported
}
