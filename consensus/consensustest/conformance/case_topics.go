package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
)

// topicsLevel is the lowest level at which the topic cases run, since they need three replicas.
const topicsLevel = 2

// topicCases decide the verdict "can carry topics". Their replicas start without any group.
var topicCases = []Case{
	{Number: 30, Name: "topics: groups open at run time", Level: topicsLevel, Nodes: 3, Rules: []string{"G1"}, Topics: true, run: groupsAtRunTime},
	{Number: 31, Name: "topics: groups are destroyed", Level: topicsLevel, Nodes: 3, Rules: []string{"G2"}, Topics: true, run: destroyedGroups},
	{Number: 32, Name: "topics: large entries", Level: topicsLevel, Nodes: 3, Rules: []string{"G3"}, Topics: true, run: largeEntries},
	{Number: 33, Name: "topics: the log is trimmed", Level: topicsLevel, Nodes: 1, Rules: []string{"G4", "G5"}, Topics: true, run: trimming},
	{Number: 34, Name: "topics: a member is away", Level: topicsLevel, Nodes: 3, Rules: []string{"G5"}, Topics: true, run: memberAway},
	{Number: 35, Name: "topics: a busy and a quiet group", Level: topicsLevel, Nodes: 3, Rules: []string{"G6"}, Topics: true, Alone: true, run: busyAndQuiet},
}

// groupsAtRunTime opens groups of every size in stages, and reopens them in stages after a crash.
func groupsAtRunTime(l *lab) {
	size := min(l.scale(3, 5, 7), int(l.described.Limits.MaxMembers))
	if l.opts.Nodes > 0 {
		size = min(size, l.opts.Nodes)
	}
	l.cluster.addNodes((size - 3) &^ 1)
	l.cluster.startAll(consensus.OpenBootstrap)
	groups := assortedGroups(l)
	for _, g := range groups {
		g.open(consensus.OpenBootstrap, g.voters[0])
	}
	l.pause(time.Duration(l.scale(3, 15, 30)) * l.cluster.timing.ElectionTimeout) // they call peers that lack the group
	for _, g := range slices.Backward(groups) {
		g.open(consensus.OpenBootstrap, g.voters[1:len(g.voters)/2+1]...)
	}
	for i, g := range groups {
		g.commit(1 + i) // no two logs are alike
		g.open(consensus.OpenBootstrap, g.voters[len(g.voters)/2+1:]...)
		g.check(g.tryOpen(g.voters[0], consensus.OpenBootstrap), "open it a second time")
	}
	for i, g := range groups {
		if i%2 == 0 {
			g.checkpoint()
		}
		g.commit(3)
		g.converge()
	}
	wantListed(l, "G1", groups...)
	if g := groups[0]; slices.Contains(l.described.Capabilities, consensus.CapLeaderTransfer) {
		leader, _ := g.leader()
		g.moveLeader(g.voters[(slices.Index(g.voters, leader)+1)%len(g.voters)])
	}

	l.cluster.killAll()
	l.cluster.startAll(consensus.OpenRecover)
	l.random.Shuffle(len(groups), func(i, j int) { groups[i], groups[j] = groups[j], groups[i] })
	for stage := range slices.Chunk(groups, (len(groups)+1)/2) {
		for _, g := range stage {
			g.open(consensus.OpenRecover, g.voters...)
		}
		for _, g := range stage {
			g.commit(3)
			g.converge()
		}
	}
}

// assortedGroups returns groups with three voters, one voter and all replicas as voters. Some ids are equal in their
// low bits.
func assortedGroups(l *lab) (groups []*topicGroup) {
	nodes := l.cluster.nodes
	ids := []consensus.GroupID{2, 2 + 1<<8, 2 + 1<<16, 2 + 1<<32}
	for id := consensus.GroupID(3); len(ids) < min(l.scale(8, 24, 64), int(l.described.Limits.MaxGroups)); id++ {
		ids = append(ids, id)
	}
	for i, id := range ids {
		size := []int{3, 3, 3, len(nodes), 1}[i%5]
		voters := slices.Concat(nodes, nodes)[i%len(nodes):][:size]
		groups = append(groups, newTopicGroup(l, "G1", id, voters, smallEntry))
	}
	return groups
}

// wantListed checks that every replica lists exactly the groups of which it is a live member.
func wantListed(l *lab, rule string, groups ...*topicGroup) {
	for _, n := range l.cluster.nodes {
		var want []consensus.GroupID
		for _, g := range groups {
			if slices.ContainsFunc(g.live(), func(m *topicMember) bool { return m.node == n }) {
				want = append(want, g.id)
			}
		}
		slices.Sort(want)
		if got, err := listGroups(l, n); err != nil {
			l.giveUp(rule, "replica %d: list the groups: %v", n.id, err)
		} else if !slices.Equal(got, want) {
			l.giveUp(rule, "replica %d lists the groups %v, but %v are open", n.id, got, want)
		}
	}
}

func listGroups(l *lab, n *node) (ids []consensus.GroupID, err error) {
	rpc, err := n.client().RPC()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(l.ctx, l.opts.Patience)
	defer cancel()
	listed, err := rpc.ListGroups(ctx, &consensuspb.ListGroupsRequest{})
	for _, g := range listed.GetGroups() {
		ids = append(ids, consensus.GroupID(g.GetGroupId()))
	}
	slices.Sort(ids)
	return ids, err
}

// destroyedGroups destroys a group that its other members still use, and one that is only on disk.
func destroyedGroups(l *lab) {
	nodes := l.cluster.nodes
	l.cluster.startAll(consensus.OpenBootstrap)
	// The id of the group that is destroyed first is a prefix of the others, as its file names may be.
	used, closed, kept := newTopicGroup(l, "G2", 2, nodes, smallEntry), newTopicGroup(l, "G2", 20, nodes, smallEntry), newTopicGroup(l, "G2", 21, nodes, smallEntry)
	groups := []*topicGroup{used, closed, kept}
	for _, g := range groups {
		g.open(consensus.OpenBootstrap, nodes...)
	}
	for _, g := range groups {
		g.commit(10)
		g.checkpoint()
		g.commit(10)
	}
	leader, _ := used.leader()
	first := l.cluster.others(leader)[0]
	used.destroy(first)
	used.commit(10) // the leader sends these to a replica that no longer has the group
	kept.commit(10)
	kept.converge()
	wantListed(l, "G2", groups...)
	used.destroy(l.cluster.others(first)...)

	l.cluster.killAll()
	l.cluster.startAll(consensus.OpenRecover)
	kept.open(consensus.OpenRecover, nodes...)
	closed.destroy(nodes...)
	used.destroy(first) // a broker repeats this if it crashed before it recorded the success
	churn(l, nodes[0])
	kept.commit(10)
	kept.converge()
	wantListed(l, "G2", groups...)

	l.cluster.killAll()
	l.cluster.startAll(consensus.OpenRecover)
	for _, n := range nodes {
		wantGone(l, used, n)
		wantGone(l, closed, n)
	}
	kept.open(consensus.OpenRecover, nodes...)
	kept.commit(1)
	kept.converge()
}

// churn creates and destroys groups on n. In its long forms there are more of them than may be open at once.
func churn(l *lab, n *node) {
	descriptors := func() int {
		if p := n.process(); p != nil {
			return openFiles(p.PID())
		}
		return 0
	}
	before, beyond := descriptors(), int(min(l.described.Limits.MaxGroups, 1000))+1
	count := l.scale(2, beyond, 2*beyond)
	for i := range count {
		g := newTopicGroup(l, "G2", consensus.GroupID(100+i), []*node{n}, smallEntry)
		g.open(consensus.OpenBootstrap, n)
		g.destroy(n)
	}
	if !l.within(l.opts.Patience, func() bool { return descriptors() <= before+descriptorsGrowth }) {
		l.giveUp("G2", "replica %d had %d open files, and has %d after creating and destroying %d groups", n.id, before, descriptors(), count)
	}
}

// wantGone checks that n has no data of g. No other group may be open there, because n may have to be restarted.
func wantGone(l *lab, g *topicGroup, n *node) {
	switch err := g.tryOpen(n, consensus.OpenRecover); {
	case err == nil:
		l.giveUp("G2", "group %d was destroyed on replica %d, but RECOVER finds its data", g.id, n.id)
	case errors.Is(err, consensus.ErrDataIncompatible): // M4 allows it, and the plugin exits
		n.kill()
		n.start(consensus.OpenRecover)
	case !errors.Is(err, consensus.ErrGroupNotFound):
		l.giveUp("G2", "group %d was destroyed on replica %d, but RECOVER does not answer GROUP_NOT_FOUND: %v", g.id, n.id, err)
	}
}

// useBrokerTiming gives the replicas at least a broker's timeouts. Syncs of megabytes may outlast the kit's own.
func useBrokerTiming(l *lab) {
	if timing := consensus.DefaultTiming(); l.cluster.timing.ElectionTimeout < timing.ElectionTimeout {
		l.cluster.timing = timing
	}
}

// largeEntries commits large entries, and then kills a leader that has some in flight. After its restart it delivers them from its disk.
func largeEntries(l *lab) {
	useBrokerTiming(l)
	l.cluster.startAll(consensus.OpenBootstrap)
	g := newTopicGroup(l, "G3", 2, l.cluster.nodes, largeEntry, largeEntry, smallEntry, largeEntry-1, 64<<10+1, largeEntry, largeEntry/2)
	g.open(consensus.OpenBootstrap, g.voters...)
	for range l.scale(1, 3, 10) {
		l.cluster.persists("G3", func() (string, bool) { return commitInOneTerm(l, g) })
		leader, _ := g.leader()
		halfway := g.writer.committed.Load() + 2*topicWindow
		done := g.commitLater(4 * topicWindow)
		g.await("commits", func() bool { return done() || g.writer.committed.Load() >= halfway })
		leader.kill()
		leader.start(consensus.OpenRecover)
		g.open(consensus.OpenRecover, leader)
		g.await("commits", done)
		g.converge()
	}
}

// commitInOneTerm is the window of largeEntries that has no fault.
func commitInOneTerm(l *lab, g *topicGroup) (what string, stalled bool) {
	_, term := g.leader()
	done := g.commitLater(2 * topicWindow)
	_, stalled = l.cluster.watchUntil(l.opts.Patience, func() bool {
		_, now := g.ready()
		l.checks.sawTerm(now) // for persists
		return done()
	})
	g.await("commits", done)
	if _, now := g.leader(); now != term {
		return fmt.Sprintf("without a fault, group %d went from term %d to term %d while it committed large entries", g.id, term, now), stalled
	}
	return "", stalled
}

const (
	// maxOvertaking is how many of a busy group's large entries may be committed while a quiet group's proposal waits.
	maxOvertaking = 64
	// quietCommits is how many proposals the quiet group makes in one window.
	quietCommits = 5
)

// busyAndQuiet floods one group, and watches another that has the same leader if the backend can arrange that.
func busyAndQuiet(l *lab) {
	useBrokerTiming(l)
	l.cluster.startAll(consensus.OpenBootstrap)
	busy, quiet := newTopicGroup(l, "G6", 2, l.cluster.nodes, largeEntry), newTopicGroup(l, "G6", 3, l.cluster.nodes, smallEntry)
	busy.open(consensus.OpenBootstrap, busy.voters...)
	quiet.open(consensus.OpenBootstrap, quiet.voters...)
	for range l.scale(1, 3, 10) {
		l.cluster.persists("G6", func() (string, bool) { return floodBeside(l, busy, quiet) })
	}
	busy.converge()
	quiet.converge()
}

// floodBeside is one window of busyAndQuiet. The quiet group first lives on heartbeats alone, and then commits.
func floodBeside(l *lab, busy, quiet *topicGroup) (what string, stalled bool) {
	leader, term := quiet.leader()
	if slices.Contains(l.described.Capabilities, consensus.CapLeaderTransfer) {
		busy.moveLeader(leader)
	}
	flowing := busy.writer.committed.Load() + topicWindow
	stop := busy.flood()
	busy.await("commits", func() bool { return busy.writer.committed.Load() >= flowing })
	countElections := func() { // for persists
		_, now := quiet.ready()
		l.checks.sawTerm(now)
	}
	stalled = l.cluster.watch(2*l.cluster.timing.ElectionTimeout, countElections)
	overtaken, done := false, func() bool { return true }
	for i := 0; i < quietCommits && !overtaken; i++ {
		limit := busy.writer.committed.Load() + maxOvertaking
		done = quiet.commitLater(1)
		busy.await("the quiet group to commit", func() bool {
			countElections()
			overtaken = !done() && busy.writer.committed.Load() > limit
			return overtaken || done()
		})
	}
	stop()
	quiet.await("a commit once the other group is idle", done)
	_, now := quiet.leader()
	switch {
	case now != term:
		return fmt.Sprintf("beside a busy group, a quiet group went from term %d to term %d", term, now), stalled
	case overtaken:
		return fmt.Sprintf("a busy group committed more than %d MiB while one proposal of a quiet group waited", maxOvertaking), false
	default:
		return "", false
	}
}
