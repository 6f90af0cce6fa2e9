package conformance

import (
	"context"
	"errors"
	"math"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
)

// storeCases are for backends on an external store. They take the place of the cases on peers, votes and disks.
var storeCases = []Case{
	{Number: 6, Name: "store: more proposals than the window takes", Level: 1, Nodes: 1, Rules: []string{"P2", "P6", "P3"}, Store: true, Links: true, run: overrunStore},
	{Number: 37, Name: "store: the link breaks after COMMITTED", Level: 2, Nodes: 3, Rules: []string{"E1", "P3"}, Store: true, Links: true, run: breakAfterAnswer},
	{Number: 37, Name: "store: the answer to a commit is lost", Level: 2, Nodes: 3, Rules: []string{"P3"}, Store: true, Links: true, run: loseAnswers},
	{Number: 37, Name: "store: an append arrives after its term", Level: 3, Nodes: 3, Rules: []string{"P1", "D2", "D3"}, Store: true, Process: true, Links: true, run: lateAppend},
	{Number: 37, Name: "store: a deposed leader is asked to read", Level: 3, Nodes: 3, Rules: []string{"R1", "P1"}, Store: true, Process: true, Links: true, run: frozenLeader},
	{Number: 37, Name: "store: slow and one-way links", Level: 3, Nodes: 3, Rules: []string{"T2", "P3", "D3"}, Store: true, Links: true, run: oddStoreLinks},
	{Number: 38, Name: "store: an outage", Level: 2, Nodes: 3, Rules: []string{"E3", "T5"}, Store: true, Links: true, run: storeOutage},
	{Number: 38, Name: "store: logs are kept apart, and end", Level: 2, Nodes: 3, Rules: []string{"E2", "E4"}, Store: true, run: logsEnd},
}

const (
	// steppedTimeout is an election timeout under which a leader outlasts a link that moves in steps.
	steppedTimeout = 2 * time.Second
	// firstStep is how long a store is given to act on one exchange, before the next may pass.
	firstStep = 100 * time.Millisecond
)

var (
	passing = traffic{}
	severed = traffic{cut: true}
)

// overrunStore overfills the window while the store hears nothing.
func overrunStore(l *lab) {
	limit := int(l.described.Limits.MaxInflightProposals)
	requireFloodable(l, limit)
	l.cluster.atLeast(l.opts.Patience / 3)
	n := l.cluster.nodes[0]
	n.start(consensus.OpenBootstrap)
	l.load.commit(20, 4)
	_, at := l.cluster.leader()
	l.cluster.links.setStore(n, withheld, passing)
	results := flood(l, n, at.Term, limit+limit/4+1)
	last := l.load.await(results[len(results)-1])
	if last.Outcome != consensus.Rejected || !errors.Is(last.Err, consensus.ErrOverloaded) {
		l.giveUp("P6", "the limit is %d and the store hears nothing, but proposal %d is %s: %v", limit, len(results), last.Outcome, last.Err)
	}
	results[len(results)-1] = answered(last)
	l.cluster.links.heal()
	withinWindow(l, at.Term, results, limit)
	l.load.commit(20, 4)
	l.load.converge()
}

// stepUntil lets held traffic pass one exchange at a time, until done. The kit reads no message, so this is how it finds
// the moment of a commit, however many statements that takes.
func stepUntil(l *lab, from, to uint64, step time.Duration, done func() bool) {
	for began := time.Now(); !l.within(step, done); {
		if time.Since(began) > l.opts.Patience {
			l.giveUp("P3", "a proposal has no result after %s on a slow link to the store", l.opts.Patience)
		}
		l.cluster.links.proxies.Release(from, to, time.Now(), math.MaxInt)
	}
}

// replace waits until another replica has taken over from old, and has committed a proposal.
func replace(l *lab, old *node, term uint64) (next *node, at consensus.Leadership) {
	l.cluster.eventually("T4", "another replica takes over from one that is cut off from the store", func() bool {
		next, at = readyAmong(l.cluster.others(old))
		return next != nil && at.Term > term
	})
	l.load.pipeline(next, at, 1, 1)
	return next, at
}

// breakAfterAnswer discards whatever a leader has not sent to the store when it answers COMMITTED.
func breakAfterAnswer(l *lab) {
	l.cluster.atLeast(steppedTimeout)
	l.cluster.startAll(consensus.OpenBootstrap)
	for range l.scale(2, 4, 20) {
		l.load.commit(10, 4)
		leader, at := l.cluster.leader()
		l.cluster.links.setStore(leader, withheld, passing)
		command := l.load.command()
		answer := l.load.propose(leader, at.Term, command)
		stepUntil(l, leader.id, theStore, firstStep, func() bool { return len(answer) > 0 })
		l.cluster.links.isolate(leader, severed)
		next, _ := replace(l, leader, at.Term)
		if r := l.load.await(answer); r.Outcome == consensus.Committed && !next.hasApplied(command) {
			l.giveUp("E1", "replica %d answered COMMITTED at index %d before the store had committed the entry", leader.id, r.Index)
		}
		l.cluster.links.heal()
	}
	l.load.commit(10, 4)
	l.load.converge()
}

// loseAnswers breaks or silences a leader's link between a commit and its answer.
func loseAnswers(l *lab) {
	l.cluster.atLeast(steppedTimeout)
	l.cluster.startAll(consensus.OpenBootstrap)
	for round := range l.scale(2, 6, 20) {
		for step := firstStep; !loseAnswer(l, step, lost[round%2]); step *= 4 {
			if step > 2*steppedTimeout {
				l.notRun("%s: the other replicas never delivered an entry before its leader had the store's answer", notSetUp)
			}
		}
	}
	l.load.commit(10, 4)
	l.load.converge()
}

// loseAnswer reports whether the store committed a proposal whose leader did not hear of it.
func loseAnswer(l *lab, step time.Duration, how traffic) bool {
	l.load.commit(10, 4)
	leader, at := l.cluster.leader()
	l.cluster.links.setStore(leader, passing, withheld)
	defer l.cluster.links.heal()
	command := l.load.command()
	answer := l.load.propose(leader, at.Term, command)
	stored := func() bool {
		return slices.ContainsFunc(l.cluster.others(leader), func(n *node) bool { return n.hasApplied(command) })
	}
	stepUntil(l, theStore, leader.id, step, func() bool { return len(answer) > 0 || stored() })
	if len(answer) == 0 {
		l.cluster.links.isolate(leader, how)
	}
	r := l.load.await(answer)
	if r.Outcome == consensus.Rejected && stored() {
		l.giveUp("P3", "the store committed %q and its answer was lost, but replica %d reports REJECTED instead of UNKNOWN: %v", command, leader.id, r.Err)
	}
	return r.Outcome != consensus.Committed && stored()
}

// lateAppend holds a leader's append back until its successor has committed. The leader is suspended meanwhile, so that it
// cannot cancel the statement. An append may take several exchanges, such as a comparison and then a write, so the rounds
// let different numbers of them pass first.
func lateAppend(l *lab) {
	l.cluster.atLeast(time.Second)
	l.cluster.startAll(consensus.OpenBootstrap)
	for round := range l.scale(4, 8, 20) {
		l.load.commit(20, 4)
		leader, at := l.cluster.leader()
		l.cluster.links.setStore(leader, withheld, passing)
		command := l.load.command()
		late := l.load.propose(leader, at.Term, command)
		l.pause(firstStep) // usually enough for it to be sent
		for range round % 4 {
			l.cluster.links.proxies.Release(leader.id, theStore, time.Now(), math.MaxInt)
			l.pause(firstStep)
		}
		var next consensus.Leadership
		whileSuspended(leader, func() {
			_, next = replace(l, leader, at.Term)
			l.cluster.links.heal()
			l.within(2*firstStep, func() bool { return l.checks.wasDelivered(command) })
		})
		if r := l.load.await(late); r.Outcome == consensus.Committed && r.Index >= next.ReadyIndex {
			l.giveUp("P1", "the store took an append of term %d at index %d, although term %d began at %d", at.Term, r.Index, next.Term, next.ReadyIndex)
		}
		if l.checks.anyBroken() {
			l.abandon()
		}
	}
	l.load.commit(10, 4)
	l.load.converge()
}

// whileSuspended resumes n also if the case ends in f, because a suspended process could not be stopped.
func whileSuspended(n *node, f func()) {
	n.signal(syscall.SIGSTOP)
	defer n.signal(syscall.SIGCONT)
	f()
}

// oddStoreLinks impairs one direction of the leader's link under load, or slows both.
func oddStoreLinks(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	stop := l.load.start(8)
	silent, slow := traffic{frozen: true}, traffic{delay: l.cluster.timing.ElectionTimeout / 4}
	ways := [][2]traffic{{silent, passing}, {passing, silent}, {slow, slow}}
	for i := range l.scale(3, 9, 60) {
		l.load.advance(10)
		leader, _ := l.cluster.leader()
		l.cluster.links.setStore(leader, ways[i%3][0], ways[i%3][1])
		l.load.advance(20) // one replica's link must not stop the others
		l.pause(l.cluster.timing.ElectionTimeout)
		l.cluster.links.heal()
	}
	l.load.advance(10)
	stop()
	l.load.converge()
}

// storeOutage takes the store away from all replicas, and starts one of them meanwhile.
func storeOutage(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	for round := range l.scale(2, 4, 10) {
		l.inTime(l.cluster.stepDownLimit(), func() lap { return loseStore(l, lost[round%2], l.cluster.nodes[round%3]) })
	}
}

// loseStore is one outage. It returns how long the leader took to step down.
func loseStore(l *lab, how traffic, starting *node) lap {
	l.load.commit(10, 4)
	for _, n := range l.cluster.nodes {
		l.cluster.links.isolate(n, how)
	}
	stepDown := l.cluster.awaitStepDown("a leader without its store steps down", l.cluster.nodes...)
	for _, n := range l.cluster.nodes {
		l.cluster.eventually("E3", "Health has a store_problem during an outage", func() bool { return storeHealth(l, n).GetStoreProblem() != "" })
		if kind := storeHealth(l, n).GetStoreProblemKind(); kind == consensuspb.StoreProblemKind_STORE_PROBLEM_KIND_LOST {
			l.giveUp("E3", "replica %d reports an outage of its store as %s, so operators would be told to restore the cluster", n.id, kind)
		}
	}
	starting.kill()
	starting.impatient = true
	err := starting.tryStart(consensus.OpenRecover)
	starting.impatient = false
	if err != nil && !errors.Is(err, consensus.ErrStoreUnreachable) {
		l.giveUp("E3", "replica %d starts while its store is unreachable, and does not answer STORE_UNREACHABLE: %v", starting.id, err)
	}
	l.cluster.links.heal()
	if !starting.up() {
		starting.start(consensus.OpenRecover)
	}
	l.load.commit(10, 4)
	l.load.converge()
	for _, n := range l.cluster.nodes {
		l.cluster.eventually("E3", "the store_problem ends with the outage", func() bool {
			health := storeHealth(l, n)
			return health.GetStoreProblem() == "" && health.GetStoreProblemKind() == consensuspb.StoreProblemKind_STORE_PROBLEM_KIND_UNSPECIFIED
		})
	}
	return stepDown
}

// storeHealth returns what n says during or after an outage.
func storeHealth(l *lab, n *node) *consensuspb.HealthResponse {
	health, err := n.health()
	if err != nil {
		l.giveUp("E3", "replica %d does not answer Health during or after an outage of its store: %v", n.id, err)
	}
	return health
}

// logsEnd looks for a log under another cluster's id, and after it has ended.
func logsEnd(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(10, 4)
	l.cluster.killAll()
	n := l.cluster.nodes[0]
	stranger := n.launch(consensus.OpenRecover)
	dir, err := os.MkdirTemp(l.cluster.dir, "stranger-")
	l.must(err)
	stranger.Start.ClusterID, stranger.Start.DataDir = l.cluster.id+"#other", dir
	wantNoLog(l, "E2", stranger, "under another cluster's id")
	if err := l.cluster.retire(consensus.Metadata); err != nil {
		l.giveUp("E4", "DestroyGroup of a log that has ended: %v", err)
	}
	wantNoLog(l, "E4", n.launch(consensus.OpenRecover), "after one member has destroyed it as ended")
}

func wantNoLog(l *lab, rule string, launch Launch, when string) {
	ctx, cancel := context.WithTimeout(l.ctx, max(startPatience, l.opts.Patience))
	defer cancel()
	switch r, err := l.cluster.nodes[0].startReplica(ctx, launch); {
	case err == nil:
		r.Kill()
		l.giveUp(rule, "RECOVER finds the log %s", when)
	case !errors.Is(err, consensus.ErrGroupNotFound) && !errors.Is(err, consensus.ErrDataIncompatible):
		l.giveUp(rule, "RECOVER of the log %s does not answer GROUP_NOT_FOUND: %v", when, err)
	}
}

// awaitTrimmed waits until the store no longer has a group's first entry. The kit cannot see the store's disk.
func awaitTrimmed(l *lab, g *topicGroup) {
	trimmed := l.within(l.opts.Patience, func() bool {
		_, err := readEntries(l, g.voters[0].client(), g.id, 1, 1, l.opts.Patience)
		return errors.Is(err, consensus.ErrCompacted)
	})
	if !trimmed {
		l.giveUp("G4", "the store still has the first entry of group %d, %s after a snapshot", g.id, l.opts.Patience)
	}
}
