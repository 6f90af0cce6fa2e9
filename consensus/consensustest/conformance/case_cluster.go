package conformance

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus"
)

var clusterCases = []Case{
	{Number: 9, Name: "elections", Level: 2, Nodes: 3, Rules: []string{"T1", "T2", "T3", "T4", "T6", "R1", "M4"}, run: elections},
	{Number: 10, Name: "leaders die under load", Level: 2, Nodes: 3, Rules: []string{"D3", "P3", "T2", "T3", "S1"}, run: leadersDie},
	{Number: 11, Name: "all die at once", Level: 2, Nodes: 3, Rules: []string{"S1", "T1", "T3", "D3"}, run: allDie},
	{Number: 13, Name: "a leader without followers steps down", Level: 2, Nodes: 3, Rules: []string{"T5", "P3", "R1"}, run: withoutFollowers, notOnStore: noPeers},
	{Number: 15, Name: "a leader is frozen", Level: 3, Nodes: 3, Rules: []string{"R1", "P1", "P3", "T2", "D3"}, Process: true, run: frozenLeader},
	{Number: 21, Name: "transfer of leadership", Level: 3, Nodes: 3, Rules: []string{"P2", "P3", "T2", "D3"}, Needs: consensus.CapLeaderTransfer, run: transfer},
	{Number: 39, Name: "a leader keeps its term under load", Level: 2, Nodes: 3, Rules: []string{"T8", "P3"}, Alone: true, run: steadyLeader},
}

// steadyLeader injects no fault. A backend that gives up its term over a batch still commits everything in the end, so
// no other case notices.
func steadyLeader(l *lab) {
	useBrokerTiming(l)
	l.cluster.startAll(consensus.OpenBootstrap)
	limits := l.described.Limits
	for range l.scale(1, 3, 10) {
		for _, size := range []int{1 << 10, largeEntry - 64} {
			count := min(256, int(limits.MaxInflightProposals), int(min(limits.MaxInflightBytes, topicWindow*largeEntry))/(size+64))
			l.cluster.persists("T8", func() (string, bool) { return burst(l, max(count, 1), size) })
		}
	}
	l.load.converge()
}

// burst is one window of steadyLeader. It has count proposals in flight at once, twice.
func burst(l *lab, count, size int) (what string, stalled bool) {
	leader, at := l.cluster.leader()
	for range 2 {
		commands := make([]string, count)
		for i := range commands {
			name := l.load.command()
			commands[i] = name + strings.Repeat(" ", size-len(name))
		}
		var results []<-chan consensus.Result
		for _, command := range commands {
			results = append(results, l.load.propose(leader, at.Term, command))
		}
		_, stalledNow := l.cluster.watchUntil(l.opts.Patience, func() bool { return len(results[count-1]) > 0 })
		stalled = stalled || stalledNow
		lost := false
		for _, r := range results {
			lost = l.load.await(r).Outcome == consensus.Unknown || lost
		}
		if _, now := l.cluster.leader(); lost || now.Term != at.Term {
			return fmt.Sprintf("without a fault, replica %d lost term %d while %d proposals of %d bytes were in flight", leader.id, at.Term, count, size), stalled
		}
	}
	return "", stalled
}

func elections(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	for range l.scale(4, 25, 200) {
		leader, at := l.cluster.leader()
		for _, n := range l.cluster.nodes {
			l.cluster.eventually("T6", "all know the leader", func() bool {
				s := n.leadership()
				return s.Leader == leader.id && s.Term == at.Term || leader.leadership().Term != at.Term
			})
		}
		l.load.commit(5, 1)
		checkReadIndex(l)
		leader, _ = l.cluster.leader()
		leader.kill()
		l.load.commit(5, 1)
		leader.start(consensus.OpenRecover)
	}
	l.load.converge()
	ctx, cancel := context.WithTimeout(l.ctx, l.opts.Patience)
	defer cancel()
	leader, _ := l.cluster.leader()
	if m, err := leader.client().Members(ctx, consensus.Metadata); err != nil || len(m.Members) != len(l.cluster.nodes) {
		l.checks.breaks("M4", "%d replicas were started, but the members are %+v: %v", len(l.cluster.nodes), m, err)
	}
}

// checkReadIndex expects a read index that covers everything committed so far. A lower index is always a
// violation. A refusal is not, because the leader may be stepping down, but some replica must eventually return an
// index.
func checkReadIndex(l *lab) {
	highest := l.checks.highestCommitted()
	var last error
	given := l.within(l.opts.Patience, func() bool {
		leader, at := l.cluster.ready()
		if leader == nil {
			return false
		}
		index, term, err := leader.readIndex(l.opts.Patience)
		if err != nil {
			last = err
			return false
		}
		if index < highest {
			l.checks.breaks("R1", "replica %d returned read index %d in term %d, but index %d was already committed", leader.id, index, term, highest)
		} else if term == at.Term && index < at.ReadyIndex {
			l.checks.breaks("R1", "replica %d returned read index %d in term %d, in which it was ready at %d", leader.id, index, term, at.ReadyIndex)
		}
		return true
	})
	if !given {
		l.giveUp("R1", "no leader returned a read index within %s; the last error was %v%s", l.opts.Patience, last, l.cluster.status())
	}
}

func leadersDie(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	var times []float64
	stop := l.load.start(16)
	for range l.scale(4, 15, 50) {
		l.load.advance(20)
		leader, _ := l.cluster.leader()
		died := time.Now()
		leader.kill()
		l.load.advance(1)
		times = append(times, float64(time.Since(died).Milliseconds()))
		l.load.advance(20)
		l.pause(time.Duration(l.random.IntN(200)) * time.Millisecond)
		leader.start(consensus.OpenRecover)
	}
	stop()
	l.load.converge()
	slices.Sort(times)
	l.figure("failover_p50_ms", times[len(times)/2])
	l.figure("failover_max_ms", times[len(times)-1])
}

func allDie(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	for range l.scale(3, 8, 20) {
		l.cluster.leader()
		stop := l.load.start(32)
		l.load.advance(30)
		l.pause(time.Duration(l.random.IntN(50)) * time.Millisecond)
		l.cluster.killAll()
		stop()
		l.cluster.startAll(consensus.OpenRecover)
		l.load.commit(5, 1)
		l.load.converge()
	}
}

// withoutFollowers stops all of a leader's followers.
func withoutFollowers(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	l.inTime(l.cluster.stepDownLimit(), func() lap { return stopFollowers(l) })
}

// stopFollowers returns how long the leader took to step down. It starts the followers again.
func stopFollowers(l *lab) lap {
	l.load.commit(10, 4)
	leader, at := l.cluster.leader()
	for _, n := range l.cluster.others(leader) {
		n.kill()
	}
	lost := l.load.propose(leader, at.Term, l.load.command())
	stepDown := l.cluster.awaitStepDown("a leader without followers steps down", leader)
	if r := l.load.await(lost); r.Outcome == consensus.Committed {
		l.checks.breaks("P3", "committed without a quorum, at %d", r.Index)
	}
	wantReadsToEnd(l, leader)
	for _, n := range l.cluster.others(leader) {
		n.start(consensus.OpenRecover)
	}
	l.load.commit(10, 4)
	l.load.converge()
	return stepDown
}

// wantReadsToEnd checks that a replica without a quorum stops answering reads. Its lease may outlast its leadership.
func wantReadsToEnd(l *lab, n *node) {
	longestLease := quiet * l.cluster.timing.ElectionTimeout
	refused := l.within(longestLease, func() bool {
		_, _, err := n.readIndex(500 * time.Millisecond)
		return err != nil
	})
	if !refused {
		l.checks.breaks("R1", "replica %d has had no quorum for %s, but still returns a read index", n.id, longestLease)
	}
}

// staleReads is the number of reads sent to a frozen leader.
const staleReads = 8

// frozenLeader suspends the leader's process, lets the other replicas continue, and resumes it. The leader must notice
// that it has been deposed before it acts. If it has a link to a store, that stays silent until it has been asked to read.
func frozenLeader(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	for range l.scale(3, 8, 30) {
		l.load.commit(10, 4)
		leader, at := l.cluster.leader()
		p := leader.process()
		leader.signal(syscall.SIGSTOP)
		awake := false
		defer func() { // a frozen process could not be stopped
			if !awake {
				_ = p.Signal(syscall.SIGCONT)
			}
		}()
		if l.cluster.links != nil {
			l.cluster.links.isolate(leader, traffic{frozen: true})
		}
		stale := l.load.propose(leader, at.Term, l.load.command()) // the request waits in the socket
		var next *node
		var term consensus.Leadership
		l.cluster.eventually("T4", "the others elect a leader", func() bool {
			next, term = readyAmong(l.cluster.others(leader))
			return next != nil
		})
		l.load.pipeline(next, term, 20, 4)
		highest := l.checks.highestCommitted()
		// These wait in the socket, and are answered before the leader's timers fire.
		indexes := make(chan uint64, staleReads)
		for range staleReads {
			l.load.background.Go(func() {
				index, _, err := leader.readIndex(2 * time.Second)
				if err != nil {
					index = highest // refused, as it should be
				}
				indexes <- index
			})
		}
		l.pause(20 * time.Millisecond) // usually enough for them to be sent
		leader.signal(syscall.SIGCONT)
		awake = true
		for range staleReads {
			if index := <-indexes; index < highest {
				l.checks.breaks("R1", "a leader that was frozen returned read index %d, but index %d was committed in the meantime", index, highest)
			}
		}
		if l.cluster.links != nil {
			l.cluster.links.heal()
		}
		// Entries sent before the process froze may have been committed before the next term.
		if r := l.load.await(stale); r.Outcome == consensus.Committed && r.Index >= term.ReadyIndex {
			l.checks.breaks("P1", "a leader that was frozen commits at %d in term %d, and term %d began at %d", r.Index, at.Term, term.Term, term.ReadyIndex)
		}
		l.load.commit(10, 4)
		l.load.converge()
	}
}

func readyAmong(nodes []*node) (*node, consensus.Leadership) {
	for _, n := range nodes {
		if s := n.leadership(); s.Role == consensus.LeaderReady && n.applied() >= s.ReadyIndex {
			return n, s
		}
	}
	return nil, consensus.Leadership{}
}

// transfer transfers leadership to running replicas, to stopped replicas and to the leader itself.
func transfer(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(10, 4)
	stop := l.load.start(8)
	moved := 0
	for i := range l.scale(8, 30, 200) {
		leader, at := l.cluster.leader()
		to := l.cluster.nodes[(int(leader.id)+i%2)%len(l.cluster.nodes)]
		ctx, cancel := context.WithTimeout(l.ctx, 5*time.Second)
		err := leader.client().TransferLeadership(ctx, consensus.Metadata, to.id)
		cancel()
		if err == nil && l.within(5*time.Second, func() bool { n, s := l.cluster.ready(); return n == to && s.Term > at.Term }) {
			moved++
		}
		l.load.advance(10)
	}
	if moved == 0 {
		l.checks.breaks("P2", "the capability is claimed, but leadership never moved to the target")
	}
	transferToStopped(l)
	stop()
	l.load.converge()
}

func transferToStopped(l *lab) {
	leader, _ := l.cluster.leader()
	dead := l.cluster.others(leader)[0]
	dead.kill()
	ctx, cancel := context.WithTimeout(l.ctx, 5*time.Second)
	defer cancel()
	if err := leader.client().TransferLeadership(ctx, consensus.Metadata, dead.id); err == nil {
		l.checks.breaks("P2", "a transfer to replica %d, which is down, was reported as successful", dead.id)
	}
	l.load.advance(10)
	dead.start(consensus.OpenRecover)
}
