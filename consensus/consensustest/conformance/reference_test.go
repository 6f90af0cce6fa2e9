package conformance_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/faults"
)

// mutation is a bug injected into the reference backend. The zero value is no bug.
type mutation struct {
	skipFsync          bool // a kill loses the entries since the last one
	ackBeforeSync      bool // COMMITTED before the entry is durable; a kill in between loses it
	neverSyncs         bool // nothing waits for a sync, and none is made
	syncsLate          bool // COMMITTED is reported before the sync
	deliversEarly      bool // entries that the others committed are delivered before they are on the replica's own disk
	forgetsVote        bool // a vote counts before it is on disk
	neverElects        bool // there is never a leader
	deliverUncommitted bool // readers see an entry before it is committed
	reuseTerm          bool // a new leader reuses the previous leader's term
	termFalls          bool // a restarted replica starts with term 1
	forward            bool // proposals in flight when the leader dies go to the next leader
	labelAhead         bool // a snapshot is labelled with the end of the log
	commitRejected     bool // COMMITTED for a proposal that is thrown away
	rejectCommitted    bool // REJECTED for a proposal that is appended
	hungHealth         bool // the status is never answered once there is load
	gap                bool // one index in ten is not delivered
	twoLeaders         bool // a follower also claims to be the leader
	appendTwice        bool // every tenth proposal is appended twice
	noAnswer           bool // every fiftieth proposal has no outcome
	readyEarly         bool // ready before an entry of the term is committed
	neverStepsDown     bool // a leader without followers stays leader
	stepsDownLate      bool // a leader without followers stays leader for lateBy
	reportsLate        bool // every delivery takes lateBy
	slowHealth         bool // every health check takes lateBy
	staleReads         bool // a read index without a quorum check
	halfSnapshots      bool // a partial snapshot is visible
	keepsNothing       bool // a snapshot drops entries above it
	reorder            bool // adjacent proposals are swapped
	divergent          bool // one replica delivers different data
	anyOptions         bool // unknown options are accepted
	smallProposals     bool // proposals are limited to 64 KiB
	smallWindow        bool // OVERLOADED long before the window is full
	rejectsUnknown     bool // messages with unknown fields are refused
	ignoresFaults      bool // it continues after a failed sync
	electsWhenSlow     bool // a slow sync deposes the leader
	unknownChanges     bool // an unknown change removes the member
	anyConfig          bool // changes to stale configurations are accepted
	makesNoChange      bool // a change is acknowledged but not made
	removedFollows     bool // a removed replica claims to be a follower
	removedCampaigns   bool // a removed replica causes failed elections
	joinerRemoved      bool // a joining replica claims to be removed
	joinerCampaigns    bool // a joining replica campaigns
	learnersCount      bool // learners count for the quorum
	halfJoint          bool // only the first of several changes is made
	trustsAll          bool // every certificate is accepted
	keepsCertificate   bool // new certificates are accepted but not used
	forgetsOldData     bool // data from an earlier version is not read

	// These are allowed.
	refuses     bool // every other read index and change is refused, as by a leader that is stepping down
	idleEntries bool // an INTERNAL entry follows every status and read index
}

// lateBy is well beyond the time limits of T5, D6 and L3.
const lateBy = 5 * time.Second

// reference simulates replicas in one process: their durable state, which of them are up, and an appointed leader. It
// runs no consensus protocol, but obeys every rule unless mutated.
type reference struct {
	wrong    mutation
	version  string
	protocol uint32 // the protocol that replicas declare
	*ensembles
}

// ensembles is the state that all versions of the reference share.
type ensembles struct {
	mu       sync.Mutex
	clusters map[string]*cluster
}

func newReference(wrong mutation) (this, previous *reference) {
	shared := &ensembles{clusters: map[string]*cluster{}}
	return &reference{wrong, "2", 1, shared}, &reference{mutation{}, "1", 1, shared}
}

func (r *reference) New() consensus.Backend { return &replica{r: r} }

// cluster is the state shared by its replicas.
type cluster struct {
	mu       sync.Mutex
	wrong    mutation
	disks    map[uint64]*disk
	up       map[uint64]*replica
	members  []consensus.Member
	config   uint64 // the configuration index
	removed  map[uint64]bool
	term     uint64
	leader   uint64
	ready    uint64
	commit   uint64
	proposed int
	asked    int           // number of chances to refuse so far
	overdue  bool          // see stepsDownLate
	stuck    int           // number of stalled disks; see notice
	changed  chan struct{} // closed at every change
}

// refuses reports whether the leader refuses the current request, as it is allowed to.
func (c *cluster) refuses() bool {
	c.asked++
	return c.wrong.refuses && c.asked%2 == 1
}

// disk is the state that survives a restart.
type disk struct {
	version  string
	term     uint64
	first    uint64 // index of entries[0]
	entries  []consensus.Entry
	durable  uint64 // last index that survives a kill
	meta     consensus.SnapshotMeta
	snapshot []byte
}

func (d *disk) last() uint64 { return d.first + uint64(len(d.entries)) - 1 }

func (d *disk) termAt(index uint64) uint64 {
	if index < d.first || index > d.last() {
		return d.meta.Term
	}
	return d.entries[index-d.first].Term
}

// replica is a Backend and its only Group.
type replica struct {
	r    *reference
	c    *cluster
	id   uint64
	spec consensus.GroupSpec
	load bool
	peer *peerPort // nil: no TLS

	faults *faults.Injector
	disk   *slowDisk // nil: no faults are injected
}

func (b *replica) Describe() consensus.Description {
	d := consensus.Description{
		Backend: "reference", Version: b.r.version, PeerProtocol: b.r.protocol, ConfigSchema: json.RawMessage(`{"type":"object"}`),
		Capabilities: []consensus.Capability{consensus.CapLearners, consensus.CapJointConsensus, consensus.CapTLSReload},
		Limits:       consensus.Limits{MaxGroups: 1, MaxMembers: 6, MaxProposalBytes: 2 << 20, MaxInflightProposals: 512, MaxInflightBytes: 64 << 20},
	}
	if b.r.wrong.smallProposals {
		d.Limits.MaxProposalBytes = 64 << 10
	}
	return d
}

func (b *replica) Validate(options json.RawMessage) []consensus.Diagnostic {
	if len(options) == 0 || b.r.wrong.anyOptions {
		return nil
	}
	var m map[string]any
	if err := json.Unmarshal(options, &m); err != nil {
		return []consensus.Diagnostic{{Message: err.Error()}}
	}
	var out []consensus.Diagnostic
	for key := range m {
		out = append(out, consensus.Diagnostic{Path: key, Message: "unknown"})
	}
	return out
}

func (b *replica) BoundPeerAddress() string { return "127.0.0.1:1" }

func (b *replica) Start(_ context.Context, cfg consensus.StartConfig) error {
	b.r.mu.Lock()
	defer b.r.mu.Unlock()
	if b.r.clusters[cfg.ClusterID] == nil {
		b.r.clusters[cfg.ClusterID] = &cluster{wrong: b.r.wrong, disks: map[uint64]*disk{}, up: map[uint64]*replica{}, removed: map[uint64]bool{}, changed: make(chan struct{})}
	}
	b.c, b.id = b.r.clusters[cfg.ClusterID], cfg.ReplicaID
	if b.faults != nil {
		if err := b.faults.Before(faults.Read); err != nil {
			return err
		}
		b.disk = newSlowDisk(b)
	}
	if cfg.Peer.TLS == nil {
		return nil
	}
	var err error
	b.peer, err = listenTLS(cfg.Peer.Listen, cfg.Peer.TLS, b.r.wrong.trustsAll)
	return err
}

// ReloadPeerTLS implements consensus.TLSReloader.
func (b *replica) ReloadPeerTLS(t consensus.PeerTLS) error {
	if b.peer != nil && !b.r.wrong.keepsCertificate {
		b.peer.identity.Store(&t)
	}
	return nil
}

func (b *replica) OpenGroup(_ context.Context, spec consensus.GroupSpec) (consensus.Group, error) {
	c := b.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.disks[b.id] == nil {
		if spec.Mode == consensus.OpenRecover {
			return nil, fmt.Errorf("%w: there is nothing", consensus.ErrGroupNotFound)
		}
		c.disks[b.id] = &disk{first: 1}
	}
	d := c.disks[b.id]
	if b.r.wrong.forgetsOldData && d.version != "" && d.version != b.r.version {
		*d = disk{first: 1}
	}
	d.version = b.r.version
	b.spec = spec
	if len(c.members) == 0 {
		c.members, c.config = spec.Members, 1
	}
	c.up[b.id] = b
	c.settle()
	if c.wrong.termFalls {
		c.disks[b.id].term = 1 // until something happens
	}
	return b, nil
}

func (b *replica) Stop(ctx context.Context) error {
	if b.c == nil {
		return nil
	}
	if b.peer != nil {
		b.peer.close()
	}
	b.disk.close()
	b.c.mu.Lock()
	defer b.c.mu.Unlock()
	if b.c.up[b.id] != b {
		return nil
	}
	delete(b.c.up, b.id)
	d := b.c.disks[b.id]
	if ctx.Err() != nil && d.durable < d.last() { // killed
		d.entries = d.entries[:max(d.durable+1, d.first)-d.first]
	}
	led := b.c.leader == b.id
	if led {
		b.c.leader = 0
	}
	b.c.settle()
	if n := len(d.entries); b.c.wrong.forward && led && b.c.leader != 0 && n > 0 && !d.entries[n-1].Internal {
		b.c.append(d.entries[n-1]) // "it was still in flight"
		b.c.settle()
	}
	return nil
}

// settle elects a leader if there is none and catches up all replicas. The caller holds mu.
func (c *cluster) settle() {
	quorum := c.quorum()
	if c.wrong.stepsDownLate && c.leader != 0 && !quorum && !c.overdue {
		c.overdue = true
		time.AfterFunc(lateBy, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.leader, c.overdue = 0, false
			c.settle()
		})
	}
	if c.leader != 0 && (!quorum || c.connected()[c.leader] == nil || !c.counts(c.leader)) && !c.wrong.neverStepsDown && !c.overdue {
		c.leader = 0
	}
	if c.leader == 0 && quorum && len(c.members) > 0 && !c.wrong.neverElects {
		c.elect()
	}
	if c.leader != 0 && quorum {
		c.replicate()
	}
	close(c.changed)
	c.changed = make(chan struct{})
}

func (c *cluster) elect() {
	for id := range c.connected() {
		if !c.counts(id) {
			continue
		}
		best, d := c.disks[c.leader], c.disks[id]
		if best == nil || d.termAt(d.last()) > best.termAt(best.last()) || d.termAt(d.last()) == best.termAt(best.last()) && d.last() > best.last() {
			c.leader = id
		}
	}
	if !c.wrong.reuseTerm || c.term == 0 {
		c.term++
	}
	c.commit = 0
	c.append(consensus.Entry{Internal: true})
	c.ready = c.disks[c.leader].last()
	if c.wrong.readyEarly {
		c.ready--
	}
}

func (c *cluster) append(e consensus.Entry) uint64 {
	d := c.disks[c.leader]
	e.Index, e.Term = d.last()+1, c.term
	d.entries = append(d.entries, e)
	if !c.wrong.skipFsync || e.Internal && c.term == 1 {
		d.durable = e.Index
	}
	return e.Index
}

func (c *cluster) appendIdle() {
	if c.wrong.idleEntries && c.leader != 0 {
		c.append(consensus.Entry{Internal: true})
		c.settle()
	}
}

// replicate copies the leader's state to all running replicas.
func (c *cluster) replicate() {
	l := c.disks[c.leader]
	reached := c.connected()
	if c.wrong.deliversEarly {
		reached = c.up
	}
	for id := range reached {
		if !c.isMember(id) {
			continue
		}
		d := c.disks[id]
		d.term = c.term
		if id == c.leader {
			continue
		}
		if d.last()+1 < l.first {
			d.first, d.entries, d.meta, d.snapshot = l.first, nil, l.meta, l.snapshot
		}
		from := max(d.first, l.first)
		d.entries = append(slices.Clone(d.entries[:min(from-d.first, uint64(len(d.entries)))]), l.entries[from-l.first:]...)
		if !c.wrong.skipFsync {
			d.durable = d.last()
		}
	}
	c.commit = l.last()
}

func (b *replica) Leadership() (consensus.Leadership, <-chan struct{}) {
	c := b.c
	c.mu.Lock()
	defer c.mu.Unlock()
	c.notice()
	l := consensus.Leadership{Term: c.disks[b.id].term, Leader: c.leader, Role: consensus.Follower}
	if b.nonVoter(&l) {
		return l, c.changed
	}
	if c.up[b.id] == b && (c.leader == b.id || c.wrong.twoLeaders && c.leader != 0) {
		l = consensus.Leadership{Term: c.term, Leader: b.id, Role: consensus.LeaderReady, ReadyIndex: c.ready}
	}
	return l, c.changed
}

func (b *replica) Propose(term uint64, data []byte, done func(consensus.Result)) {
	if b.disk != nil {
		b.disk.propose(term, data, done)
		return
	}
	b.propose(term, data, done)
}

func (b *replica) propose(term uint64, data []byte, done func(consensus.Result)) {
	done2 := func(r consensus.Result) { go done(r) }
	c := b.c
	c.mu.Lock()
	defer c.mu.Unlock()
	c.proposed++
	b.load = true
	w := c.wrong
	mine := c.leader == b.id && term == c.term
	switch {
	case c.up[b.id] != b:
		done2(consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrShuttingDown})
		return
	case w.twoLeaders && c.leader != 0:
	case !mine:
		done2(consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrNotLeader})
		return
	}
	switch {
	case w.noAnswer && c.proposed%50 == 0:
		return
	case w.commitRejected && c.proposed%10 == 0:
		done2(consensus.Result{Outcome: consensus.Committed, Index: c.disks[c.leader].last() + 1})
		return
	}
	if !c.quorum() {
		done2(consensus.Result{Err: consensus.ErrLeadershipLost})
		return
	}
	index := c.append(consensus.Entry{Data: data})
	if w.appendTwice && c.proposed%10 == 0 {
		c.append(consensus.Entry{Data: data})
	}
	if l := c.disks[c.leader]; w.reorder && c.proposed%10 == 0 && !l.entries[len(l.entries)-2].Internal {
		n := len(l.entries)
		l.entries[n-1].Data, l.entries[n-2].Data = l.entries[n-2].Data, l.entries[n-1].Data
	}
	if w.ackBeforeSync {
		for id := range c.up {
			c.disks[id].durable = min(c.disks[id].durable, index-1)
		}
	}
	c.settle()
	if w.ackBeforeSync {
		for id := range c.up {
			c.disks[id].durable = index - 1
		}
	}
	if w.rejectCommitted && c.proposed%10 == 0 {
		done2(consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrTransferPending})
		return
	}
	done2(consensus.Result{Outcome: consensus.Committed, Index: index})
}

func (b *replica) Read(from uint64, maxBytes int) ([]consensus.Entry, uint64, <-chan struct{}, error) {
	c := b.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.wrong.reportsLate && from > 102 && from <= c.commit { // the entries before these test other rules
		c.mu.Unlock()
		<-time.After(lateBy)
		c.mu.Lock()
	}
	d := c.disks[b.id]
	commit := min(c.commit, d.last())
	if c.wrong.deliverUncommitted {
		commit = d.last()
	}
	switch {
	case from < d.first:
		return nil, commit, nil, consensus.ErrCompacted
	case from > d.last()+1:
		return nil, commit, nil, consensus.ErrAheadOfLog
	case from > commit:
		return nil, commit, c.changed, nil
	}
	var out []consensus.Entry
	for _, e := range d.entries[from-d.first : commit+1-d.first] {
		if maxBytes -= len(e.Data); maxBytes < 0 && len(out) > 0 {
			break
		}
		if c.wrong.divergent && b.id == 2 && !e.Internal && e.Index%10 == 0 {
			e.Data = append(slices.Clone(e.Data), '!')
		}
		out = append(out, e)
	}
	if c.wrong.gap && len(out) > 1 && from%10 != 0 {
		out = slices.DeleteFunc(out, func(e consensus.Entry) bool { return e.Index%10 == 0 })
	}
	if c.wrong.deliverUncommitted {
		return out, commit - 1, nil, nil
	}
	return out, commit, nil, nil
}

func (b *replica) ReadIndex(context.Context) (uint64, uint64, error) {
	c := b.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.wrong.staleReads {
		return c.disks[b.id].last(), c.term, nil
	}
	if c.leader != b.id || !c.quorum() || c.refuses() {
		return 0, 0, consensus.ErrNotLeader
	}
	defer c.appendIdle()
	return c.commit, c.term, nil
}

func (b *replica) SaveSnapshot(_ context.Context, m consensus.SnapshotMeta, r io.Reader) error {
	content, err := io.ReadAll(r)
	c := b.c
	c.mu.Lock()
	defer c.mu.Unlock()
	d := c.disks[b.id]
	if err != nil && !c.wrong.halfSnapshots {
		return err
	}
	if m.Index <= d.meta.Index {
		return consensus.ErrSnapshotStale
	}
	if m.Index > min(c.commit, d.last()) {
		return consensus.ErrInvalidArgument
	}
	if c.wrong.labelAhead {
		m.Index, m.Term = d.last(), c.term
	}
	drop := m.Index + 1
	if c.wrong.keepsNothing {
		drop = d.last() + 1
	}
	d.meta, d.snapshot = m, content
	d.meta.Size = uint64(len(content))
	d.entries, d.first = slices.Clone(d.entries[drop-d.first:]), drop
	c.settle()
	return nil
}

func (b *replica) Snapshot(context.Context) (consensus.SnapshotMeta, io.ReadCloser, error) {
	b.c.mu.Lock()
	defer b.c.mu.Unlock()
	d := b.c.disks[b.id]
	if d.meta.Index == 0 {
		return consensus.SnapshotMeta{}, nil, consensus.ErrNoSnapshot
	}
	return d.meta, io.NopCloser(bytes.NewReader(d.snapshot)), nil
}

func (b *replica) SnapshotWanted() (uint64, <-chan struct{}) {
	b.c.mu.Lock()
	defer b.c.mu.Unlock()
	d := b.c.disks[b.id]
	if n := b.spec.Tuning.SnapshotRequestEntries; n > 0 && uint64(len(d.entries)) > n {
		return min(d.first, b.c.commit), b.c.changed
	}
	return 0, b.c.changed
}

func (b *replica) Members() consensus.Membership {
	b.c.mu.Lock()
	defer b.c.mu.Unlock()
	return consensus.Membership{Members: slices.Clone(b.c.members), ConfigIndex: b.c.config}
}

func (b *replica) Status() consensus.Status {
	l, _ := b.Leadership()
	c := b.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.wrong.hungHealth && b.load {
		c.mu.Unlock()
		<-time.After(7 * time.Second)
		c.mu.Lock()
	}
	defer c.appendIdle()
	d := c.disks[b.id]
	if c.wrong.removedCampaigns && c.removed[b.id] {
		c.term, c.leader = c.term+5, 0
		d.term = c.term
		c.settle()
	}
	return consensus.Status{Leadership: l, Peers: c.peersOf(b.id), FirstIndex: d.first, LastIndex: d.last(), CommitIndex: min(c.commit, d.last()), SnapshotIndex: d.meta.Index}
}

func (b *replica) LoopAge() (time.Duration, time.Duration) {
	if b.r.wrong.slowHealth {
		<-time.After(lateBy)
	}
	return 0, 0
}

func (b *replica) Close() error   { return b.Stop(context.Background()) }
func (b *replica) Destroy() error { return b.Close() }
