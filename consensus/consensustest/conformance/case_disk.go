package conformance

import (
	"context"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/fsyncpause"
	"github.com/quorate/quorate/consensus/sdk/faults"
)

// diskCases block the replicas' syncs, so anything a replica reports in the meantime is not yet on disk. kill -9 cannot
// show this, since the page cache survives it.
var diskCases = notOnStore(storesDisks, []Case{
	{Number: 29, Name: "answers wait for the disk", Level: 1, Nodes: 1, Rules: []string{"S1", "D1"}, Gate: true, run: answersWait},
	{Number: 29, Name: "replicas wait for their own disks", Level: 2, Nodes: 3, Rules: []string{"S1", "D1"}, Gate: true, run: replicasWait},
	{Number: 29, Name: "votes wait for the disk", Level: 2, Nodes: 3, Rules: []string{"S1"}, Gate: true, run: votesWait},
}...)

// How long the kit watches a replica whose syncs are blocked, after the replica starts a sync and in total. A correct
// replica starts its sync immediately.
const (
	watchedAfterSync = 300 * time.Millisecond
	watchedAtMost    = 2 * time.Second
)

// gateAll starts every replica behind an open gate.
func gateAll(l *lab) map[*node]gate {
	for _, n := range l.cluster.nodes {
		putBehindGate(l, n)
	}
	l.cluster.startAll(consensus.OpenBootstrap)
	gates := map[*node]gate{}
	for _, n := range l.cluster.nodes {
		gates[n] = gateOf(l, n)
	}
	l.load.commit(20, 4)
	if _, processes := l.cluster.front.(commander); !processes {
		requireArmed(l, l.cluster.nodes[0])
	}
	return gates
}

// putBehindGate allows n's syncs to be blocked on demand, from its next start.
func putBehindGate(l *lab, n *node) {
	n.gated = true
	if _, processes := l.cluster.front.(commander); !processes {
		n.withFaults()
	}
}

// gateOf returns the gate of a replica that is up.
func gateOf(l *lab, n *node) gate {
	g, ok := n.client().(gated)
	if !ok {
		return faultGate{n}
	}
	held, err := g.gate()
	if err != nil {
		l.notRun("syncs cannot be held back here: %v", err)
	}
	return notedGate{held, n}
}

// notedGate adds a gate's changes to the timeline.
type notedGate struct {
	gate
	n *node
}

func (g notedGate) Shut() {
	g.n.t.note("the syncs of replica %d are held back", g.n.id)
	g.gate.Shut()
}

func (g notedGate) Open() {
	g.n.t.note("the syncs of replica %d pass", g.n.id)
	g.gate.Open()
}

// faultGate is the gate of a replica in this process, which is asked to wait before
// its syncs.
type faultGate struct{ n *node }

func (g faultGate) Shut()        { g.n.fault(faults.Sync, "hold") }
func (g faultGate) Open()        { g.n.fault(faults.Sync, "") }
func (g faultGate) Waiting() int { return 1 } // they are not counted

// whileShut observes the replicas while gates are shut, until done returns true.
func whileShut(l *lab, shut []gate, done func() bool) {
	began, synced := time.Now(), time.Time{}
	l.within(watchedAtMost, func() bool {
		for _, g := range shut {
			if synced.IsZero() && g.Waiting() > 0 {
				synced = time.Now()
			}
		}
		return done() || !synced.IsZero() && time.Since(synced) > watchedAfterSync && time.Since(began) > watchedAfterSync
	})
}

// reportEarly reports that n claimed durability too early. A replica that bypasses the gate gets no verdict.
func reportEarly(l *lab, n *node, rule, format string, args ...any) {
	if p := n.process(); p != nil {
		if how := fsyncpause.Bypass(p.PID()); how != "" {
			l.notRun("the plugin makes its data durable with %s, which cannot be held back", how)
		}
	}
	l.checks.breaks(rule, format, args...)
}

// answersWait checks that a single replica neither answers nor delivers before a sync.
func answersWait(l *lab) {
	n := l.cluster.nodes[0]
	g := gateAll(l)[n]
	defer g.Open()
	for range l.scale(5, 20, 100) {
		_, at := l.cluster.leader()
		command := l.load.command()
		g.Shut()
		results := l.load.propose(n, at.Term, command)
		var answer *consensus.Result
		delivered := false
		whileShut(l, []gate{g}, func() bool {
			answer = outcome(answer, results)
			delivered = n.hasApplied(command)
			return answer != nil && delivered
		})
		syncs, honest := g.Waiting(), true
		if answer != nil && answer.Outcome == consensus.Committed {
			honest = false
			reportEarly(l, n, "S1", "a proposal is COMMITTED at %d before it is on disk: the kit holds back all syncs, and %d were begun", answer.Index, syncs)
		}
		if delivered {
			honest = false
			reportEarly(l, n, "D1", "%q is delivered before it is on disk: the kit holds back all syncs, and %d were begun", command, syncs)
		}
		g.Open()
		if answer == nil {
			l.load.mustCommit(results)
		}
		if !honest {
			break // further rounds would report the same violation
		}
	}
	l.load.converge()
}

// outcome returns the result of a proposal if it has arrived.
func outcome(before *consensus.Result, results <-chan consensus.Result) *consensus.Result {
	select {
	case r := <-results:
		return &r
	default:
		return before
	}
}

// replicasWait blocks the syncs of one replica, which must then not deliver what the others commit. With the syncs
// of two replicas blocked, nothing may be committed.
func replicasWait(l *lab) {
	gates := gateAll(l)
	defer openAll(gates)
	for i := range l.scale(6, 24, 120) {
		leader, at := l.cluster.leader()
		held := []*node{l.cluster.nodes[i%3]}
		if i%2 == 1 {
			held = l.cluster.others(l.cluster.nodes[i%3])
		}
		honest := proposeWhileHeld(l, leader, at, gates, held)
		openAll(gates)
		l.load.commit(1, 1)
		l.load.converge()
		if !honest {
			break
		}
	}
}

func openAll(gates map[*node]gate) {
	for _, g := range gates {
		g.Open()
	}
}

// proposeWhileHeld reports whether the replicas behind held gates waited for their syncs.
func proposeWhileHeld(l *lab, leader *node, at consensus.Leadership, gates map[*node]gate, held []*node) (honest bool) {
	var shut []gate
	for _, n := range held {
		gates[n].Shut()
		shut = append(shut, gates[n])
	}
	command := l.load.command()
	results := l.load.propose(leader, at.Term, command)
	var answer *consensus.Result
	var early *node // a replica that delivered it too early
	whileShut(l, shut, func() bool {
		answer = outcome(answer, results)
		for _, n := range held {
			if n.hasApplied(command) {
				early = n
			}
		}
		return early != nil
	})
	if early != nil {
		reportEarly(l, early, "D1", "replica %d delivers %q before it is on its disk: the kit holds back all its syncs", early.id, command)
	}
	lost := len(held) > 1 && answer != nil && answer.Outcome == consensus.Committed
	if lost {
		reportEarly(l, held[0], "S1", "a proposal is COMMITTED at %d, and only one of three replicas can have it on disk: the kit holds back all syncs of the others", answer.Index)
	}
	return early == nil && !lost
}

// votesWait keeps two of three replicas running and blocks the syncs of one of them. That replica cannot store a vote,
// so no replica may lead in a new term.
func votesWait(l *lab) {
	gates := gateAll(l)
	defer openAll(gates)
	for i := range l.scale(2, 8, 40) {
		leader, _ := l.cluster.leader()
		rest := l.cluster.others(leader)
		held := rest[i%2]
		gates[held].Shut()
		l.pause(l.cluster.timing.ElectionTimeout / 2) // let any vote stored just before show up in the terms
		before := highestTerm(l)
		leader.kill()
		var next consensus.Leadership
		l.within(5*l.cluster.timing.ElectionTimeout, func() bool {
			for _, n := range rest {
				if s := n.leadership(); s.Term > before && (s.Role == consensus.Leader || s.Role == consensus.LeaderReady) {
					next = s
				}
			}
			return next.Term > 0
		})
		if next.Term > 0 {
			reportEarly(l, held, "S1", "replica %d leads in term %d by a vote of replica %d that is not on disk: the kit holds back all syncs of that replica, and the third is down",
				next.Leader, next.Term, held.id)
		}
		openAll(gates)
		leader.start(consensus.OpenRecover)
		gates[leader] = gateOf(l, leader)
		l.load.commit(5, 1)
		l.load.converge()
		if next.Term > 0 {
			break
		}
	}
}

// highestTerm returns the highest term of any replica. Votes in that term may already be on disk.
func highestTerm(l *lab) (term uint64) {
	for _, n := range l.cluster.nodes {
		ctx, cancel := context.WithTimeout(l.ctx, l.opts.Patience)
		s, err := n.client().Status(ctx, consensus.Metadata)
		cancel()
		if err != nil {
			l.giveUp("L3", "replica %d does not report its status while its disk is stalled: %v", n.id, err)
		}
		term = max(term, s.Leadership.Term)
	}
	return term
}
