package hashicorpraft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/consensus/sdk/snapshot"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

const (
	defaultRetainEntries = 5_000
	maxReadIndexes       = 64 // concurrent ReadIndex calls
)

// group is one replicated log, with its own instance of the library, its own files and its own connections.
//
// It runs these goroutines besides the library's and the transport's: the watcher publishes leadership, pulse probes
// the library's main loop, failover reacts to a dead leader, the store's syncDeferred syncs a leader's
// entries, and the proposer's submit and complete forward and answer proposals.
type group struct {
	b    *backend
	spec consensus.GroupSpec
	dir  string
	self raft.ServerID
	log  *slog.Logger

	store     *store
	snapshots *snapshots
	peers     *peers
	book      addressBook
	transport *transport
	raft      *raft.Raft
	proposer  *proposer
	wish      *snapshot.Wish

	leadership leadership
	watcher    *leaderWatch
	failover   *failover
	roster     *roster
	handover   *handover

	stopWatch chan struct{}
	running   sync.WaitGroup // the goroutines above, except complete
	verifying chan struct{}  // limits concurrent ReadIndex calls
	failed    chan struct{}  // closed when the group must be opened again
	failing   sync.Once
	saving    sync.Mutex // one SaveSnapshot at a time
	closing   sync.Once
	closeErr  error

	lastTurn monotonic.Instant // when the library's main loop last ran
	bytes    atomic.Uint64     // approximate size of the entries committed since the newest snapshot

	mu     sync.Mutex            // serializes changes to commit; readers do not need it
	commit watched.Value[uint64] // highest index that is committed and in the local log
}

func newGroup(b *backend, spec consensus.GroupSpec) *group {
	spec.Tuning.RetainEntries = cmp.Or(spec.Tuning.RetainEntries, defaultRetainEntries)
	log := b.env.Logger().With("component", "raft", "consensus_group", uint64(spec.ID))
	g := &group{
		b: b, spec: spec, dir: groupDir(b.cfg.DataDir, spec.ID), self: serverID(b.cfg.ReplicaID, b.cfg.BrokerID),
		log: log, peers: newPeers(log),
		proposer: newProposer(), wish: snapshot.NewWish(spec.Tuning),
		stopWatch: make(chan struct{}),
		verifying: make(chan struct{}, maxReadIndexes), failed: make(chan struct{}),
	}
	if g.forTopics() {
		g.peers.grace = topicsGrace
	}
	g.turned()
	return g
}

// forTopics reports whether this is a group other than the metadata group. There may be many of
// those, and their members open and destroy them at different times.
func (g *group) forTopics() bool { return g.spec.ID != consensus.Metadata }

func (g *group) Leadership() (consensus.Leadership, <-chan struct{}) { return g.leadership.get() }

// advance records that the log is committed up to index. It must not block, because the
// library's state machine calls it.
func (g *group) advance(index, bytes uint64) {
	g.bytes.Add(bytes)
	g.mu.Lock()
	commit, _ := g.commit.Get()
	g.commit.Set(max(commit, index))
	g.mu.Unlock()
	g.wish.Update(g.logLength)
}

// installed is called once a leader's snapshot is durable.
func (g *group) installed(m raft.SnapshotMeta) {
	if !g.store.install(m.Index, m.Term, configuration{m.Configuration, m.ConfigurationIndex}) {
		g.failing.Do(func() { close(g.failed) })
	}
	g.bytes.Store(0)
	g.advance(m.Index, 0)
}

var (
	_ consensus.MembershipChanger    = (*group)(nil)
	_ consensus.LeadershipTransferer = (*group)(nil)
	_ consensus.Failer               = (*group)(nil)
)

// Members implements consensus.Group.
func (g *group) Members() consensus.Membership { return g.roster.current() }

// ChangeMembers implements consensus.MembershipChanger.
func (g *group) ChangeMembers(ctx context.Context, expect uint64, changes []consensus.Change) (consensus.Membership, error) {
	return g.roster.change(ctx, expect, changes)
}

// TransferLeadership implements consensus.LeadershipTransferer.
func (g *group) TransferLeadership(ctx context.Context, to uint64) error {
	return g.handover.transfer(ctx, to)
}

// Failed implements consensus.Failer.
func (g *group) Failed() <-chan struct{} { return g.failed }

// Err implements consensus.Failer. For the only possible cause, see store.install.
func (g *group) Err() error {
	select {
	case <-g.failed:
		return errors.New("the group must be reopened: an installed snapshot predates a membership change")
	default:
		return nil
	}
}

// Read reads from the log store without a lock. Committed entries never change, although
// compaction may remove them.
func (g *group) Read(from uint64, maxBytes int) ([]consensus.Entry, uint64, <-chan struct{}, error) {
	commit, more := g.commit.Get() // before the check, so that a later close wakes the reader
	if g.leadership.closed.Load() {
		return nil, 0, nil, consensus.ErrShuttingDown
	}
	if err := g.compacted(from); err != nil {
		return nil, commit, nil, err
	}
	if from > commit {
		if last := max(g.raft.LastIndex(), commit); from > last+1 {
			return nil, commit, nil, fmt.Errorf("read from %d, the log ends at %d: %w", from, last, consensus.ErrAheadOfLog)
		}
		return nil, commit, more, nil
	}
	entries, err := g.store.entries(from, commit, maxBytes)
	if errors.Is(err, raft.ErrLogNotFound) { // compacted since the check above
		err = errors.Join(g.compacted(from), err)
	}
	return entries, commit, nil, err
}

// compacted returns ErrCompacted if the log begins above from.
func (g *group) compacted(from uint64) error {
	first, err := g.store.firstReadable()
	if err != nil {
		return err
	}
	if from < first {
		return fmt.Errorf("read from %d, the log begins at %d: %w", from, first, consensus.ErrCompacted)
	}
	return nil
}

// Status implements consensus.Group. A leader lists all peers, a follower only its leader.
func (g *group) Status() consensus.Status {
	first, err := g.store.firstReadable()
	if err != nil {
		first = 0 // unknown; the process is about to end
	}
	l, _ := g.Leadership()
	peers := g.peerStatus(l)
	commit, _ := g.commit.Get()
	outcomes := &g.proposer.outcomes
	return consensus.Status{
		Leadership: l, FirstIndex: first, LastIndex: g.raft.LastIndex(), CommitIndex: commit,
		SnapshotIndex: g.store.snapshotIndex(), LogBytes: g.bytes.Load(), LeaderChanges: g.leadership.changes.Load(),
		Committed: outcomes.Committed.Load(), Rejected: outcomes.Rejected.Load(), UnknownTotal: outcomes.Unknown.Load(), Peers: peers,
	}
}

func (g *group) peerStatus(l consensus.Leadership) []consensus.PeerStatus {
	contact := g.raft.LastContact()
	switch {
	case l.Role == consensus.Leader || l.Role == consensus.LeaderReady:
		return g.peers.status(g.store.configuration().Servers, g.self, l.Term)
	case l.Leader == consensus.NoLeader || contact.IsZero():
		return nil
	}
	return []consensus.PeerStatus{{ReplicaID: l.Leader, LastContact: time.Since(contact), State: "leader"}}
}

func (g *group) Snapshot(context.Context) (consensus.SnapshotMeta, io.ReadCloser, error) {
	return g.snapshots.files.Open()
}

func (g *group) SnapshotWanted() (minIndex uint64, changed <-chan struct{}) { return g.wish.Get() }

// Destroy closes the group and removes its data.
func (g *group) Destroy() error {
	if err := g.Close(); err != nil {
		return err
	}
	return g.b.remove(g.spec.ID)
}
