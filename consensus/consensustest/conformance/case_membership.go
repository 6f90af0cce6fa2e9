package conformance

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
)

var membershipCases = []Case{
	{Number: 20, Name: "from one replica to three", Level: 2, Nodes: 1, Members: 3, Rules: []string{"M2", "M3", "M4", "LEARNERS", "D3", "P3"}, Needs: consensus.CapLearners, run: grow},
	{Number: 20, Name: "changes are compared and set", Level: 2, Nodes: 3, Members: 4, Rules: []string{"M1", "M2", "JOINT_CONSENSUS"}, Needs: consensus.CapLearners, run: compareAndSet},
	{Number: 20, Name: "demoted, removed and replaced", Level: 2, Nodes: 3, Members: 4, Rules: []string{"M1", "M3", "LEARNERS", "D3", "P3"}, Needs: consensus.CapLearners, run: demoteAndRemove},
	{Number: 20, Name: "several changes at once", Level: 2, Nodes: 3, Members: 5, Rules: []string{"JOINT_CONSENSUS", "M1", "D3", "P3"}, Needs: consensus.CapJointConsensus, run: joint},
	{Number: 20, Name: "every replica is replaced under load", Level: 3, Nodes: 3, Members: 4, Rules: []string{"M1", "M2", "M3", "M4", "D3", "P3", "S1"}, Needs: consensus.CapLearners, run: replaceAll},
}

// quiet is the number of election timeouts for which a replica must stay idle.
const quiet = 10

func of(op consensus.ChangeOp, n *node) consensus.Change {
	return consensus.Change{Op: op, Member: consensus.Member{ReplicaID: n.id, BrokerID: int32(n.id)}}
}

// startJoiner starts a replica that waits to be added. If it campaigned without a log, it would form a separate
// cluster.
func startJoiner(l *lab) *node {
	l.cluster.addNodes(1)
	n := l.cluster.nodes[len(l.cluster.nodes)-1]
	n.joined = true
	n.start(consensus.OpenJoin)
	return n
}

// wantJoinerWaits watches a replica that has joined but is not a member yet.
func wantJoinerWaits(l *lab, n *node) {
	until := time.Now().Add(quiet * l.cluster.timing.ElectionTimeout)
	l.within(l.opts.Patience, func() bool {
		s := n.leadership()
		if s.Role == consensus.Candidate || s.Role == consensus.Leader || s.Role == consensus.LeaderReady {
			l.giveUp("M4", "replica %d joined with an empty log and has not been added, but is a %s in term %d", n.id, s.Role, s.Term)
		}
		return time.Now().After(until)
	})
}

// addVoter adds a joined replica as a learner and waits until it has the entries that were committed at that time.
// Under load it may never catch up completely.
func addVoter(l *lab, n *node) {
	leader, _ := l.cluster.leader()
	l.members.change(consensus.Change{Op: consensus.AddLearner, Member: l.cluster.member(leader, n, consensus.LearnerMember)})
	target := l.checks.highestCommitted()
	l.cluster.eventually("M2", fmt.Sprintf("replica %d, a learner, catches up with %d", n.id, target), func() bool {
		leader, _ := l.cluster.ready()
		if leader == nil || n.applied() < target {
			return false
		}
		s, err := statusOf(l, leader)
		return err == nil && slices.ContainsFunc(s.Peers, func(p consensus.PeerStatus) bool { return p.ReplicaID == n.id && p.Match >= target })
	})
}

// grow expands one replica to three, then removes the first.
func grow(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	first := l.cluster.nodes[0]
	l.load.commit(50, 16)
	l.load.converge()
	mustSave(l, first, 0) // so that a joiner needs the snapshot, which does not list it
	l.load.commit(20, 4)
	second := startJoiner(l)
	wantJoinerWaits(l, second)
	addVoter(l, second)
	if s := second.leadership(); s.Role != consensus.Learner {
		l.cluster.eventually("LEARNERS", "the learner reports its role", func() bool { return second.leadership().Role == consensus.Learner })
	}
	second.kill() // a learner does not count
	withoutLearner(l)
	second.start(consensus.OpenRecover)
	l.members.change(of(consensus.Promote, second))
	l.load.commit(20, 4)
	third := startJoiner(l)
	addVoter(l, third)
	l.members.change(of(consensus.Promote, third))
	l.load.commit(20, 4)
	l.load.converge()
	removeMember(l, first)
	l.load.commit(20, 4)
	l.load.converge()
	l.cluster.killAll()
	for _, n := range []*node{second, third} {
		n.start(consensus.OpenRecover)
	}
	l.load.commit(10, 4)
	l.load.converge()
}

// withoutLearner expects commits while a learner is down.
func withoutLearner(l *lab) {
	l.cluster.eventually("LEARNERS", "a leader, while a learner is down and all voters are up", func() bool { n, _ := l.cluster.ready(); return n != nil })
	// The leader may step down for unrelated reasons; its successor then commits.
	var leader *node
	l.cluster.eventually("LEARNERS", "a committed proposal, while a learner is down and all voters are up", func() bool {
		n, at := l.cluster.ready()
		if n == nil {
			return false
		}
		leader = n
		return l.load.await(l.load.propose(n, at.Term, l.load.command())).Outcome == consensus.Committed
	})
	l.pause(3 * l.cluster.timing.ElectionTimeout)
	if now := leader.leadership(); now.Role != consensus.LeaderReady {
		l.cluster.eventually("LEARNERS", "a leader, while a learner is down", func() bool { n, _ := l.cluster.ready(); return n != nil })
	}
	l.load.commit(20, 4)
}

// removeMember removes a running member, which must report its removal and stay quiet.
func removeMember(l *lab, n *node) {
	l.members.change(of(consensus.Remove, n))
	n.removed = true
	leader, _ := l.cluster.leader()
	removal := l.members.of(leader).ConfigIndex
	said := l.within(l.opts.Patience, func() bool { return n.leadership().Role == consensus.Removed })
	// No rule makes a leader tell a replica of its removal, so only one that knows must report it.
	if !said && knowsOfRemoval(l, n, removal) {
		l.giveUp("M3", "timed out after %s waiting for replica %d to report its removal%s", l.opts.Patience, n.id, l.cluster.status())
	}
	isQuiet(l, n)
}

func knowsOfRemoval(l *lab, n *node, index uint64) bool {
	m := l.members.of(n)
	return n.applied() >= index || len(m.Members) > 0 && !m.Pending && roleIn(m, n.id) == 0
}

// isQuiet checks that a removed replica does not disrupt the others. CPU starvation also causes failed elections, so
// the removed replica is blamed only if its own term rises too.
func isQuiet(l *lab, n *node) {
	l.cluster.persists("M3", func() (what string, stalled bool) {
		l.cluster.leader()
		wonBefore, before := l.checks.elections()
		its := l.checks.termOf(n)
		stalled = l.cluster.watch(quiet*l.cluster.timing.ElectionTimeout, func() {
			if s := n.leadership(); s.Role == consensus.Leader || s.Role == consensus.LeaderReady {
				l.giveUp("M3", "replica %d was removed, but is a %s in term %d", n.id, s.Role, s.Term)
			}
		})
		won, begun := l.checks.elections()
		if begun-before <= won-wonBefore+3 || l.checks.termOf(n) == its {
			return "", stalled
		}
		return fmt.Sprintf("replica %d was removed, %d of %d elections were won, and its own term went from %d to %d",
			n.id, won-wonBefore, begun-before, its, l.checks.termOf(n)), stalled
	})
}

// compareAndSet checks that changes apply one at a time and only to the current configuration.
func compareAndSet(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(10, 4)
	guest := func(id uint64) consensus.Change {
		return consensus.Change{Op: consensus.AddLearner, Member: consensus.Member{ReplicaID: id, BrokerID: int32(id), Address: "127.0.0.1:1", Role: consensus.LearnerMember}}
	}
	for _, offset := range []int64{1000, -1} {
		staleIsRefused(l, offset, guest(50))
	}
	oneAtATime(l, guest(60), guest(61))
	for round := range l.scale(3, 10, 50) {
		raceChanges(l, func(i int) consensus.Change { return guest(uint64(100 + 10*round + i)) })
	}
	l.load.commit(10, 4)
	l.load.converge()
}

// staleIsRefused expects STALE_CONFIG for a change to an outdated configuration. It retries if the leader reports that
// it has stepped down.
func staleIsRefused(l *lab, offset int64, change consensus.Change) {
	l.cluster.eventually("M1", "a change to an outdated configuration is rejected with STALE_CONFIG", func() bool {
		leader, _ := l.cluster.ready()
		if leader == nil {
			return false
		}
		before := l.members.of(leader)
		wrong := uint64(int64(before.ConfigIndex) + offset)
		m, err := l.members.tryChange(leader, wrong, change)
		if err == nil || !isTransient(err) {
			l.giveUp("M1", "the configuration index is %d, but a change that expects %d returns %+v, %v", before.ConfigIndex, wrong, m, err)
		}
		return errors.Is(err, consensus.ErrStaleConfig)
	})
}

// oneAtATime checks that a backend without joint consensus rejects two changes in one request.
func oneAtATime(l *lab, changes ...consensus.Change) {
	if slices.Contains(l.described.Capabilities, consensus.CapJointConsensus) {
		return
	}
	l.cluster.eventually("JOINT_CONSENSUS", "two changes at once are answered", func() bool {
		leader, _ := l.cluster.ready()
		if leader == nil {
			return false
		}
		m, err := l.members.tryChange(leader, l.members.of(leader).ConfigIndex, changes...)
		if errors.Is(err, consensus.ErrUnsupported) {
			return true
		}
		if err != nil && isTransient(err) {
			return false // it may be stepping down
		}
		l.checks.breaks("JOINT_CONSENSUS", "the capability is not claimed, and two changes at once returned %+v, %v", m, err)
		return true
	})
}

// raceChanges makes several changes of the same configuration at the same time. At most
// one can win.
func raceChanges(l *lab, change func(i int) consensus.Change) {
	const racers = 4
	leader, _ := l.cluster.leader()
	before := l.members.of(leader)
	errs := make([]error, racers)
	var running sync.WaitGroup
	for i := range racers {
		running.Go(func() { _, errs[i] = l.members.tryChange(leader, before.ConfigIndex, change(i)) })
	}
	running.Wait()
	won := 0
	for _, err := range errs {
		switch {
		case err == nil:
			won++
		case !isTransient(err):
			l.checks.breaks("M1", "one of %d concurrent changes returned %v", racers, err)
		}
	}
	var made []uint64
	l.cluster.eventually("M1", "no change is pending", func() bool {
		leader, _ := l.cluster.ready()
		if leader == nil {
			return false
		}
		m := l.members.of(leader)
		made = nil
		for i := range racers {
			if id := change(i).Member.ReplicaID; roleIn(m, id) != 0 {
				made = append(made, id)
			}
		}
		return !m.Pending && len(m.Members) > 0
	})
	if won > 1 || len(made) > 1 {
		l.giveUp("M1", "of %d changes to configuration %d, %d were acknowledged and %v were added", racers, before.ConfigIndex, won, made)
	}
	for _, id := range made {
		l.members.change(consensus.Change{Op: consensus.Remove, Member: consensus.Member{ReplicaID: id}})
	}
}

// demoteAndRemove demotes and removes members in every possible way, and adds a replacement.
func demoteAndRemove(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(50, 16)
	leader, _ := l.cluster.leader()
	follower := l.cluster.others(leader)[0]
	l.members.change(of(consensus.Demote, follower))
	l.cluster.eventually("LEARNERS", "the demoted replica reports its role", func() bool { return follower.leadership().Role == consensus.Learner })
	follower.kill()
	withoutLearner(l)
	follower.start(consensus.OpenRecover)
	l.members.change(of(consensus.Promote, follower))
	l.load.commit(20, 4)
	l.load.converge()

	leader, _ = l.cluster.leader()
	down := l.cluster.others(leader)[l.random.IntN(2)]
	down.kill()
	l.members.change(of(consensus.Remove, down))
	down.removed = true
	l.load.commit(20, 4)
	down.start(consensus.OpenRecover) // it may not know that it was removed
	isQuiet(l, down)
	l.load.commit(20, 4)

	replacement := startJoiner(l)
	addVoter(l, replacement)
	l.members.change(of(consensus.Promote, replacement))
	l.load.commit(20, 4)
	l.load.converge()

	leader, _ = l.cluster.leader()
	removeMember(l, leader)
	l.load.commit(20, 4)
	l.load.converge()
	r := l.load.raw(leader, consensus.Proposal{Term: leader.leadership().Term, Sequence: 1}, l.load.command())
	if r.Outcome == consensus.Committed {
		l.checks.breaks("M3", "replica %d was removed, but commits a proposal at %d", leader.id, r.Index)
	}
	l.cluster.killAll()
	for _, n := range l.cluster.nodes {
		n.start(consensus.OpenRecover)
	}
	l.load.commit(20, 4)
	isQuiet(l, leader)
	l.load.converge()
}

// joint replaces two of three members in a single change.
func joint(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(50, 16)
	stop := l.load.start(8)
	fourth, fifth := startJoiner(l), startJoiner(l)
	addVoter(l, fourth)
	addVoter(l, fifth)
	leader, _ := l.cluster.leader()
	gone := l.cluster.others(leader, fourth, fifth)
	if l.random.IntN(2) == 0 {
		gone[0] = leader
	}
	want := []consensus.Change{of(consensus.Promote, fourth), of(consensus.Promote, fifth), of(consensus.Remove, gone[0]), of(consensus.Remove, gone[1])}
	l.members.changeBy("JOINT_CONSENSUS", want...)
	for _, n := range gone {
		n.removed = true
	}
	l.cluster.eventually("JOINT_CONSENSUS", "the new configuration has fully replaced the old one", func() bool {
		leader, _ := l.cluster.ready()
		if leader == nil || leader.removed {
			return false
		}
		m := l.members.of(leader)
		return isMade(m, want) && len(m.Members) == 3 && len(m.Outgoing) == 0 && !m.Pending
	})
	for _, n := range gone {
		n.kill()
	}
	l.load.advance(20)
	stop()
	l.load.converge()
	l.cluster.killAll()
	for _, n := range l.cluster.others(gone...) {
		n.start(consensus.OpenRecover)
	}
	l.load.commit(20, 4)
	l.load.converge()
}

// replaceAll replaces all three replicas, under load and with crashes.
func replaceAll(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(20, 4)
	stop := l.load.start(16)
	for _, old := range slices.Clone(l.cluster.nodes) {
		n := startJoiner(l)
		addVoter(l, n)
		l.members.change(of(consensus.Promote, n))
		l.load.advance(20)
		if l.random.IntN(2) == 0 {
			leader, _ := l.cluster.leader()
			leader.kill()
			l.load.advance(10)
			leader.start(consensus.OpenRecover)
		}
		if l.random.IntN(2) == 0 {
			old.kill()
		}
		l.members.change(of(consensus.Remove, old))
		old.removed = true
		l.load.advance(20)
		old.kill() // never restarted
	}
	l.load.advance(20)
	stop()
	l.load.converge()
	l.cluster.killAll()
	for _, n := range l.cluster.nodes {
		if !n.removed {
			n.start(consensus.OpenRecover)
		}
	}
	l.load.commit(20, 4)
	l.load.converge()
}
