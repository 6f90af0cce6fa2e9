package conformance

import (
	"context"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/faults"
)

var longCases = []Case{
	{Number: 28, Name: "performance card, one replica", Level: 1, Nodes: 1, Rules: []string{"P3"}, Alone: true, run: card},
	{Number: 28, Name: "performance card, three replicas", Level: 2, Nodes: 3, Rules: []string{"P3"}, Alone: true, run: card},
	{Number: 27, Name: "soak: all faults at random", Level: 4, Nodes: 3, Rules: []string{"T1", "T2", "T3", "P3", "D3", "S1", "S5", "L9"}, Links: true, run: soak},
}

// card measures commit performance. It only requires that commits succeed.
func card(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(20, 1)
	n, at := l.cluster.leader()
	var times []float64
	for range l.scale(100, 500, 5000) {
		began := time.Now()
		if r := l.load.await(l.load.propose(n, at.Term, l.load.command())); r.Outcome != consensus.Committed {
			n, at = l.cluster.leader()
			continue
		}
		times = append(times, float64(time.Since(began).Microseconds())/1000)
	}
	if len(times) == 0 {
		l.giveUp("P3", "nothing was committed")
	}
	slices.Sort(times)
	l.figure("commit_p50_ms", times[len(times)/2])
	l.figure("commit_p99_ms", times[len(times)*99/100])
	measureHop(l)
	began, count := time.Now(), l.scale(1000, 5000, 50_000)
	l.load.commit(count, 256)
	l.figure("commits_per_second_256_in_flight", float64(count)/time.Since(began).Seconds())
	l.load.converge()
	measureReplay(l)
}

// measureReplay measures how fast a restarted replica delivers the whole log.
func measureReplay(l *lab) {
	n := l.cluster.nodes[l.random.IntN(len(l.cluster.nodes))]
	target := n.applied()
	n.kill()
	n.start(consensus.OpenRecover)
	l.cluster.eventually("D1", "a restarted replica delivers entries", func() bool { return n.applied() > 0 })
	began, first := time.Now(), n.applied()
	if !l.whileProgress(n.applied, func() bool { return n.applied() >= target }) {
		l.giveUp("D1", "replica %d is stuck at %d of %d%s", n.id, n.applied(), target, l.cluster.status())
	}
	if seconds := time.Since(began).Seconds(); target > first && seconds > 0 {
		l.figure("replayed_per_second", float64(target-first)/seconds)
	}
}

// measureHop measures the round trip to the plugin. It proposes in a nonexistent term, which the plugin rejects without
// contacting its peers.
func measureHop(l *lab) {
	n, at := l.cluster.leader()
	var times []float64
	for range l.scale(200, 1000, 10_000) {
		began := time.Now()
		l.load.raw(n, consensus.Proposal{Term: at.Term + 1_000_000, Sequence: 1}, "hop")
		times = append(times, float64(time.Since(began).Microseconds())/1000)
	}
	slices.Sort(times)
	l.figure("hop_p50_ms", times[len(times)/2])
	l.figure("hop_p99_ms", times[len(times)*99/100])
}

// soak injects every kind of fault into a cluster at random.
func soak(l *lab) {
	for _, n := range l.cluster.nodes {
		n.withFaults()
	}
	l.cluster.startAll(consensus.OpenBootstrap)
	stop := l.load.startPaced(16, 5*time.Millisecond)
	l.load.advance(1000)
	before := footprints(l)
	var steps int
	for until := time.Now().Add(l.opts.Soak); time.Now().Before(until); steps++ {
		injectRandomFault(l, l.cluster.nodes[l.random.IntN(len(l.cluster.nodes))])
		l.load.advance(5)
	}
	stop()
	l.load.converge()
	l.figure("soak_steps", float64(steps))
	l.figure("soak_commits", float64(l.checks.count()))
	checkGrowth(l, before)
}

// injectRandomFault injects one fault into n or the network.
func injectRandomFault(l *lab, n *node) {
	switch l.random.IntN(8) {
	case 0:
		n.kill()
		l.pause(time.Duration(l.random.IntN(500)) * time.Millisecond)
		n.start(consensus.OpenRecover)
	case 1:
		l.cluster.links.isolate(n, lost[l.random.IntN(len(lost))])
		l.pause(time.Duration(l.random.IntN(2000)) * time.Millisecond)
		l.cluster.links.heal()
	case 2:
		if n.process() != nil {
			n.signal(syscall.SIGSTOP)
			l.pause(time.Duration(l.random.IntN(2000)) * time.Millisecond)
			n.signal(syscall.SIGCONT)
		}
	case 3:
		_, _ = n.save(0) // a newer snapshot may have come from the leader
	case 4:
		l.cluster.links.hangUp()
	case 5: // no effect unless the plugin supports fault injection
		n.fault(faults.Sync, fmt.Sprintf("delay %dms", 10+l.random.IntN(200)))
		l.pause(time.Duration(l.random.IntN(2000)) * time.Millisecond)
		n.fault(faults.Sync, "")
	case 6:
		n.shutDown()
		l.pause(time.Duration(l.random.IntN(500)) * time.Millisecond)
		n.start(consensus.OpenRecover)
	case 7:
		ctx, cancel := context.WithTimeout(l.ctx, 5*time.Second)
		defer cancel()
		if leader, _ := l.cluster.ready(); leader != nil {
			_ = leader.client().TransferLeadership(ctx, consensus.Metadata, n.id) // it may refuse
		}
	}
}

// footprint is a replica's resource usage.
type footprint struct{ memory, descriptors, disk int }

func footprints(l *lab) []footprint {
	all := make([]footprint, len(l.cluster.nodes))
	for i, n := range l.cluster.nodes {
		if p := n.process(); p != nil {
			all[i] = footprint{memory: privateBytes(p), descriptors: openFiles(p.PID()), disk: allocatedIn(l, n.dir)}
		}
	}
	return all
}

// Limits on a replica's growth during a soak, measured after its host has saved a snapshot. They allow for preallocated
// segments, caches and the kit's own snapshots.
const (
	memoryGrowth      = 192 << 20
	descriptorsGrowth = 64
	diskGrowth        = 512 << 20
)

func (f footprint) isNear(before footprint) bool {
	return f.memory-before.memory <= memoryGrowth && f.descriptors-before.descriptors <= descriptorsGrowth && f.disk-before.disk <= diskGrowth
}

// checkGrowth checks that resource usage does not grow with running time.
func checkGrowth(l *lab, before []footprint) {
	for _, n := range l.cluster.nodes {
		_, _ = n.save(0) // an equally recent snapshot may exist
	}
	var after []footprint
	l.within(l.opts.Patience, func() bool { // a backend may compact in the background
		after = footprints(l)
		return slices.EqualFunc(after, before, footprint.isNear)
	})
	var worst footprint
	for i, now := range after {
		if !now.isNear(before[i]) {
			l.checks.breaks("L9", "in %s replica %d grew from %+v to %+v (bytes, files, bytes)", l.opts.Soak, l.cluster.nodes[i].id, before[i], now)
		}
		worst = footprint{max(worst.memory, now.memory), max(worst.descriptors, now.descriptors), max(worst.disk, now.disk)}
	}
	l.figure("memory_mib", float64(worst.memory>>20))
	l.figure("descriptors", float64(worst.descriptors))
	l.figure("disk_mib", float64(worst.disk>>20))
}

// openFiles returns the number of descriptors that a process has open, or 0 if it is unavailable.
func openFiles(pid int) int {
	entries, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil {
		return 0
	}
	return len(entries)
}
