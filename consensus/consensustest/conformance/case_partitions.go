package conformance

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/consensus"
)

var partitionCases = []Case{
	{Number: 13, Name: "a leader is cut off", Level: 3, Nodes: 3, Rules: []string{"T5", "T2", "P3", "R1", "D3"}, Links: true, run: cutOff},
	{Number: 13, Name: "a follower is cut off", Level: 3, Nodes: 3, Rules: []string{"PRE_VOTE", "D3"}, Links: true, run: followerCutOff},
	{Number: 13, Name: "one-way links and bridges", Level: 3, Nodes: 3, Rules: []string{"T2", "P3", "D3"}, Links: true, run: oddPartitions, notOnStore: noPeers},
	{Number: 13, Name: "a flapping network", Level: 3, Nodes: 3, Rules: []string{"T2", "P3", "D3"}, Links: true, run: flapping},
	{Number: 14, Name: "slow links that break", Level: 3, Nodes: 3, Rules: []string{"S5", "S6", "D3", "P3"}, Links: true, run: slowLinks},
	{Number: 19, Name: "linearizability under crashes", Level: 3, Nodes: 3, Rules: []string{"R1", "P3", "D3"}, run: func(l *lab) { linearizable(l, crashes) }},
	{Number: 19, Name: "linearizability under partitions", Level: 3, Nodes: 3, Rules: []string{"R1", "P3", "D3"}, Links: true, run: func(l *lab) { linearizable(l, partitions) }},
	{Number: 21, Name: "a leader is replaced unawares", Level: 3, Nodes: 3, Rules: []string{"R1"}, Process: true, Links: true, Needs: consensus.CapLeaderTransfer, run: replacedUnawares, notOnStore: noPeers},
}

// The kinds of network failure. Frozen bytes arrive late over old connections, after new connections are up.
var lost = []traffic{{cut: true}, {frozen: true}}

func cutOff(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	for i := range l.scale(4, 10, 50) {
		l.inTime(l.cluster.stepDownLimit(), func() lap { return cutOffOnce(l, lost[i%2]) })
	}
}

// cutOffOnce isolates the leader until it has been replaced, and returns how long it took to step down.
func cutOffOnce(l *lab, how traffic) lap {
	l.load.commit(10, 4)
	leader, at := l.cluster.leader()
	l.cluster.links.isolate(leader, how)
	doomed := l.load.propose(leader, at.Term, l.load.command())
	stepDown := l.cluster.awaitStepDown("a leader that is cut off steps down", leader)
	if r := l.load.await(doomed); r.Outcome == consensus.Committed {
		l.checks.breaks("P3", "committed at %d by a leader that was cut off", r.Index)
	}
	var next *node
	l.cluster.eventually("T4", "the others elect a leader", func() bool {
		next, at = readyAmong(l.cluster.others(leader))
		return next != nil
	})
	l.load.pipeline(next, at, 1, 1)
	highest := l.checks.highestCommitted()
	if index, _, err := leader.readIndex(500 * time.Millisecond); err == nil && index < highest {
		l.checks.breaks("R1", "a replica that is cut off returned read index %d after the others had committed %d", index, highest)
	}
	l.cluster.links.heal()
	l.load.commit(10, 4)
	l.load.converge()
	return stepDown
}

// replacedUnawares reads from a leader that has handed over but has not heard the result.
// A transfer is faster than an election timeout, so this catches reads without a quorum
// even in a leader that steps down on time. A partition alone never catches them, and freezing the
// leader does so only if it handles the read before its timer fires.
func replacedUnawares(l *lab) {
	timing := consensus.Timing{Heartbeat: 50 * time.Millisecond, ElectionTimeout: time.Second}
	l.cluster.timing = timing
	l.cluster.startAll(consensus.OpenBootstrap)
	for range l.scale(2, 6, 30) {
		l.load.commit(10, 4)
		l.load.converge()
		l.pause(2 * timing.Heartbeat) // a transfer waits until the leader knows that its target has caught up
		old, _ := l.cluster.leader()
		rest, client := l.cluster.others(old), old.client()
		for _, n := range rest {
			l.cluster.links.set(n, old, traffic{frozen: true})
		}
		l.load.background.Go(func() {
			ctx, cancel := context.WithTimeout(l.ctx, timing.ElectionTimeout)
			defer cancel()
			_ = client.TransferLeadership(ctx, consensus.Metadata, rest[0].id) // it cannot learn the result
		})
		var next *node
		var at consensus.Leadership
		l.cluster.eventually("T5", "the others replace a leader that cannot hear them", func() bool {
			next, at = readyAmong(rest)
			return next != nil
		})
		l.load.pipeline(next, at, 1, 1)
		highest := l.checks.highestCommitted()
		if index, _, err := old.readIndex(4 * timing.Heartbeat); err == nil && index < highest {
			l.checks.breaks("R1", "a replaced leader returned read index %d after its successor had committed %d", index, highest)
		}
		l.cluster.links.heal()
	}
	l.load.converge()
}

// followerCutOff checks that an isolated follower does not cost the leader its term, neither while it is away nor when
// it returns. What the follower does with its own term meanwhile is up to the algorithm.
func followerCutOff(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(10, 4)
	for round := range l.scale(3, 6, 20) {
		l.cluster.persists("PRE_VOTE", func() (what string, stalled bool) {
			leader, before := l.cluster.leader()
			follower := l.cluster.others(leader)[round%2]
			l.cluster.links.isolate(follower, traffic{cut: true})
			stalled = l.cluster.watch(quiet*l.cluster.timing.ElectionTimeout, func() {})
			l.cluster.links.heal()
			l.load.commit(10, 4)
			l.load.converge()
			if _, after := l.cluster.leader(); after.Term != before.Term {
				what = fmt.Sprintf("replica %d was cut off and returned, and replica %d lost its leadership in term %d: the term is now %d",
					follower.id, leader.id, before.Term, after.Term)
			}
			return what, stalled
		})
	}
}

// oddPartitions breaks links so that replicas disagree about which peers are reachable.
func oddPartitions(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	stop := l.load.start(8)
	for i := range l.scale(4, 12, 60) {
		l.load.advance(10)
		leader, _ := l.cluster.leader()
		rest := l.cluster.others(leader)
		t := lost[i%2]
		switch i % 4 {
		case 0: // no replica hears the leader
			for _, n := range rest {
				l.cluster.links.set(leader, n, t)
			}
		case 1: // a bridge: the leader and one follower see each other only through the third
			l.cluster.links.split(leader, rest[0], t)
		case 2: // a ring: each replica hears exactly one other
			l.cluster.links.set(leader, rest[0], t)
			l.cluster.links.set(rest[0], rest[1], t)
			l.cluster.links.set(rest[1], leader, t)
		case 3: // the leader hears no replica
			for _, n := range rest {
				l.cluster.links.set(n, leader, t)
			}
		}
		l.pause(5 * l.cluster.timing.ElectionTimeout)
		l.cluster.links.heal()
	}
	l.load.advance(10)
	stop()
	l.load.converge()
}

func flapping(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	stop := l.load.start(8)
	l.load.advance(10)
	for range l.scale(30, 100, 600) {
		a := l.cluster.nodes[l.random.IntN(len(l.cluster.nodes))]
		l.cluster.links.isolate(a, lost[l.random.IntN(len(lost))])
		l.pause(time.Duration(20+l.random.IntN(100)) * time.Millisecond)
		l.cluster.links.heal()
		l.pause(time.Duration(20+l.random.IntN(100)) * time.Millisecond)
	}
	l.load.advance(10)
	stop()
	l.load.converge()
}

// slowLinks delays one replica's links and breaks connections, while it needs a
// snapshot.
func slowLinks(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	sendSnapshot(l, l.scale(1<<20, 4<<20, 16<<20), func(down *node) { returnOverSlowLinks(l, down) })
}

func returnOverSlowLinks(l *lab, down *node) {
	l.cluster.links.isolate(down, traffic{delay: 10 * time.Millisecond})
	down.start(consensus.OpenRecover)
	stop := l.load.start(4)
	for range l.scale(5, 20, 100) {
		l.load.advance(10)
		l.pause(time.Duration(100+l.random.IntN(200)) * time.Millisecond)
		l.cluster.links.hangUp()
	}
	stop()
	l.load.converge()
	l.cluster.links.heal()
}
