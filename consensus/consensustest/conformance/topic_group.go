package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
)

// groupKeeper is a Replica that opens and destroys groups while it runs, as the clients of package host do.
type groupKeeper interface {
	OpenGroup(ctx context.Context, spec consensus.GroupSpec) error
	DestroyGroup(ctx context.Context, id consensus.GroupID) error
}

// topicGroup is a group that is used as a broker uses one for topics: it has fixed voters, is opened at run time, and
// retains nothing behind its snapshots. Its entries are numbered from 1, and their content follows from that number,
// so the kit can compare gigabytes without storing them.
//
// Only the case's goroutine may call the methods that end the case on a failure: those without an error result.
type topicGroup struct {
	t       *trial
	cluster *cluster
	running *sync.WaitGroup // goroutines that end with the trial's context
	rule    string          // what a failure violates
	id      consensus.GroupID
	voters  []*node
	content topicContent
	writer  topicWriter
	broken  atomic.Bool // a member has reported a violation

	mu      sync.Mutex
	members map[*node]*topicMember
	indexes []uint64 // the index at which each entry was first delivered
}

// newTopicGroup returns a group that is not open yet. Its entries have the given sizes, in rotation.
func newTopicGroup(l *lab, rule string, id consensus.GroupID, voters []*node, sizes ...int) *topicGroup {
	g := &topicGroup{
		t: l.trial, cluster: l.cluster, running: &l.load.background, rule: rule, id: id, voters: voters,
		content: topicContent{group: id, sizes: sizes}, members: map[*node]*topicMember{},
	}
	g.writer.group = g
	l.cluster.topics = append(l.cluster.topics, id)
	return g
}

func (g *topicGroup) spec(n *node, mode consensus.OpenMode) consensus.GroupSpec {
	spec := consensus.GroupSpec{ID: g.id, Mode: mode}
	if mode == consensus.OpenJoin {
		return spec // a broker joins only to destroy a group, of which it knows just the id
	}
	spec.Name, spec.Tuning = fmt.Sprintf("loglet-%d", g.id), consensus.GroupTuning{RetainEntries: 1, RetainBytes: 1}
	for _, voter := range g.voters {
		spec.Members = append(spec.Members, g.cluster.member(n, voter, consensus.Voter))
	}
	return spec
}

// keeperOf returns the running replica of n.
func (g *topicGroup) keeperOf(n *node) groupKeeper {
	keeper, ok := n.client().(groupKeeper)
	if !ok {
		g.t.notRun("the front cannot open groups at run time")
	}
	return keeper
}

// tryOpen opens the group on n, without subscribing to it.
func (g *topicGroup) tryOpen(n *node, mode consensus.OpenMode) error {
	ctx, cancel := context.WithTimeout(g.t.ctx, g.t.opts.Patience)
	defer cancel()
	return g.keeperOf(n).OpenGroup(ctx, g.spec(n, mode))
}

// open opens the group on the given voters, and follows it there.
func (g *topicGroup) open(mode consensus.OpenMode, on ...*node) {
	for _, n := range on {
		g.check(g.tryOpen(n, mode), "open it on replica %d", n.id)
		m := followTopic(g, n)
		g.mu.Lock()
		g.members[n] = m
		g.mu.Unlock()
	}
}

// destroy destroys the group on the given voters. Where it is not open, it is first opened with OpenJoin, because the
// contract destroys only open groups.
func (g *topicGroup) destroy(on ...*node) {
	for _, n := range on {
		g.mu.Lock()
		m := g.members[n]
		delete(g.members, n)
		g.mu.Unlock()
		if m != nil && m.live() {
			m.stop()
		} else {
			g.check(g.tryOpen(n, consensus.OpenJoin), "open it with JOIN on replica %d, to destroy it", n.id)
		}
		ctx, cancel := context.WithTimeout(g.t.ctx, g.t.opts.Patience)
		err := g.keeperOf(n).DestroyGroup(ctx, g.id)
		cancel()
		g.check(err, "destroy it on replica %d", n.id)
	}
}

// check ends the case if err is not nil, or a member has found a violation.
func (g *topicGroup) check(err error, format string, args ...any) {
	if g.broken.Load() {
		g.t.abandon()
	}
	if err != nil {
		g.t.giveUp(g.rule, "group %d: %s: %v%s", g.id, fmt.Sprintf(format, args...), err, g.status())
	}
}

// live returns the members on which the group is open, in the order of the voters.
func (g *topicGroup) live() (members []*topicMember) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, n := range g.voters {
		if m := g.members[n]; m != nil && m.live() {
			members = append(members, m)
		}
	}
	return members
}

// ready returns the member that leads in the highest term and has applied its ready index, or nil.
func (g *topicGroup) ready() (leader *topicMember, term uint64) {
	for _, m := range g.live() {
		if l, _ := m.client.LeaderFor(g.id); l.Role == consensus.LeaderReady && m.applied().Index >= l.ReadyIndex && l.Term > term {
			leader, term = m, l.Term
		}
	}
	return leader, term
}

// leader waits for a ready leader.
func (g *topicGroup) leader() (n *node, term uint64) {
	var m *topicMember
	g.await("a leader that is ready", func() bool {
		m, term = g.ready()
		return m != nil
	})
	return m.node, term
}

// await waits for done, as long as some member keeps applying entries.
func (g *topicGroup) await(what string, done func() bool) {
	progress := func() (sum uint64) {
		for _, m := range g.live() {
			sum += m.applied().Serial
		}
		return sum
	}
	var err error
	ended := g.t.whileProgress(progress, func() bool {
		if g.broken.Load() || done() {
			return true
		}
		err = errors.Join(g.cluster.crash(crashGrace), g.cluster.allLost())
		return err != nil
	})
	if !ended {
		err = fmt.Errorf("no progress for %s", g.t.opts.Patience)
	}
	g.check(err, "wait for %s", what)
}

// commit commits count more entries.
func (g *topicGroup) commit(count int) {
	g.check(g.writer.write(g.t.ctx, g.writer.committed.Load()+uint64(count)), "commit")
}

// converge waits until every live member has applied every committed entry.
func (g *topicGroup) converge() { g.await("every member to deliver the log", g.converged) }

func (g *topicGroup) converged() bool {
	committed := g.writer.committed.Load()
	return !slices.ContainsFunc(g.live(), func(m *topicMember) bool { return m.applied().Serial < committed })
}

// stable returns the newest state that every live member has reached.
func (g *topicGroup) stable() (oldest topicState) {
	for i, m := range g.live() {
		if s := m.applied(); i == 0 || s.Index < oldest.Index {
			oldest = s
		}
	}
	return oldest
}

// save saves a snapshot of s on every live member.
func (g *topicGroup) save(s topicState) error {
	for _, m := range g.live() {
		if err := m.save(s); err != nil {
			return fmt.Errorf("replica %d, at index %d: %w", m.node.id, s.Index, err)
		}
	}
	return nil
}

// checkpoint saves a snapshot that covers every committed entry.
func (g *topicGroup) checkpoint() {
	g.converge()
	g.check(g.save(g.stable()), "save a snapshot")
}

// moveLeader makes n the leader.
func (g *topicGroup) moveLeader(to *node) {
	var err error
	moved := g.t.within(g.t.opts.Patience, func() bool {
		m, _ := g.ready()
		if m == nil || m.node == to {
			return m != nil
		}
		ctx, cancel := context.WithTimeout(g.t.ctx, g.t.opts.Patience)
		defer cancel()
		err = m.client.TransferLeadership(ctx, g.id, to.id) // a leader may refuse, so only the result counts
		return false
	})
	if !moved {
		g.t.giveUp(g.rule, "group %d: replica %d does not become the leader; the last transfer returned %v%s", g.id, to.id, err, g.status())
	}
}

// delivered checks that every member delivers an entry at the same index.
func (g *topicGroup) delivered(serial, index uint64) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if serial > uint64(len(g.indexes)) {
		g.indexes = append(g.indexes, index)
	}
	if before := g.indexes[serial-1]; before != index {
		return fmt.Errorf("it delivers proposal %d at index %d, but that was at index %d before", serial, index, before)
	}
	return nil
}

// status returns every member's status, for reports.
func (g *topicGroup) status() string {
	var b strings.Builder
	for _, m := range g.live() {
		fmt.Fprintf(&b, "; replica %d: %s", m.node.id, statusText(m.client, g.id, m.applied().Index))
	}
	return b.String()
}
