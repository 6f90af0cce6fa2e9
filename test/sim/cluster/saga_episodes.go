package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/record"
)

// This file has the episodes. Each mixes the steps of some incident in a random order.

// goBack puts an earlier dump of the database back, and lets some of the nodes continue on it.
func (n *narrator) goBack(ctx context.Context) {
	order := n.shuffled(n.machines)
	early := order[:oneOf(n.rand, 0, 1, 1, 2)]
	n.stop(ctx, early)
	n.wait(ctx, oneOf(n.rand, time.Millisecond, 2*lease))
	dump := n.dump()
	if n.chance(3) { // the dump then lacks the start of a term, and its leader epoch is used again
		n.restart(ctx, order[len(order)-1:])
	}
	n.wait(ctx, 2*lease)
	if !n.chance(4) {
		n.stop(ctx, n.machines)
	}
	n.putBack(dump)
	n.start(ctx, oneOf(n.rand, early, n.machines, n.shuffled(n.machines)[:2]))
	n.outlast(ctx)
	if n.chance(2) {
		n.start(ctx, n.machines)
		n.outlast(ctx)
	}
	n.stop(ctx, n.machines)
	n.restoreAll(ctx)
}

// goBackBehindLeader lets a leader acknowledge for the rest of its lease, and the other nodes continue without those records.
func (n *narrator) goBackBehindLeader(ctx context.Context) {
	t := target{storedTopic, n.rand.Int32N(partitions)}
	leader := n.writeSoon(ctx, n.machines, t)
	var dump *database
	if n.chance(3) { // it lacks the start of the next term, whose leader epoch is then used twice
		dump = n.dump()
		n.restart(ctx, []*machine{leader})
		leader = n.writeSoon(ctx, n.machines, t)
	}
	others := slices.DeleteFunc(n.shuffled(n.machines), func(m *machine) bool { return m == leader })
	n.stop(ctx, others)
	if dump == nil {
		dump = n.dump()
	}
	n.writeSoon(ctx, []*machine{leader}, t)
	n.wait(ctx, lease)
	n.mayTrim(ctx, leader)
	n.stop(ctx, []*machine{leader})
	n.putBack(dump)
	n.start(ctx, others)
	n.writeSoon(ctx, others, t)
	n.wait(ctx, oneOf(n.rand, lease/10, 2*lease))
	n.chronicle.checkEpochs(t)
	n.mayTrim(ctx, others[0])
	if n.chance(4) {
		n.start(ctx, n.machines)
		n.outlast(ctx)
	}
	n.stop(ctx, n.machines)
	n.restoreAll(ctx)
}

// continueWithoutLease lets one node continue a dump by itself, as a node that has not been upgraded can. It has the latest term
// and the latest leader epochs, but the other two are the majority.
func (n *narrator) continueWithoutLease(ctx context.Context) {
	t := target{storedTopic, 0}
	order := n.shuffled(n.machines)
	lone, others := order[0], order[1:]
	n.stop(ctx, order[:1])
	n.writeSoon(ctx, others, t) // the dump then has the terms in which the others continue
	dump := n.dump()
	n.insist(ctx, func(ctx context.Context) error { return n.setQuota(ctx, oneOf(n.rand, others...)) })
	n.writeSoon(ctx, others, t)
	n.wait(ctx, 2*lease)
	n.stop(ctx, others)
	n.putBack(dump)

	n.runWithoutLease(ctx, lone, func() {
		n.writeSoon(ctx, order[:1], t)
		n.outlast(ctx)
	})
	n.restore(ctx, n.machines) // with a node missing, nothing would show that the lone one was a minority
}

func (n *narrator) runWithoutLease(ctx context.Context, lone *machine, work func()) {
	n.trace.add("FAULT", anyPartition, "%v runs without a lease", lone)
	lone.site.unleased.Store(true)
	n.start(ctx, []*machine{lone})
	work()
	n.stop(ctx, []*machine{lone})
	lone.site.unleased.Store(false)
}

// writeSoon tries for a while to write through one of the machines, and returns the last one that it has asked. They may have
// good reason to refuse.
func (n *narrator) writeSoon(ctx context.Context, machines []*machine, t target) (asked *machine) {
	deadline := time.Now().Add(3 * lease)
	for i := 0; ; i++ {
		asked = machines[i%len(machines)]
		_, err := n.write(ctx, asked, t, record.NewBuilder(), nil)
		if err == nil || time.Now().After(deadline) || !sleep.For(ctx, headcountPause) {
			return asked
		}
	}
}

// mayTrim now and then deletes the records by which two histories could be told apart.
func (n *narrator) mayTrim(ctx context.Context, via *machine) {
	if n.chance(3) {
		_ = n.trim(ctx, via, target{storedTopic, 1}) // without a majority it is carried out, but not acknowledged
	}
}

// copyDatabase gives one or two nodes a copy of the database, as in a migration of one node at a time.
func (n *narrator) copyDatabase(ctx context.Context) {
	movers := n.shuffled(n.machines)[:oneOf(n.rand, 1, 1, 2)]
	if !n.chance(4) {
		n.idle(ctx)
	}
	copied := n.dump()
	for _, m := range movers {
		n.move(ctx, m, copied)
	}
	n.quiet.Store(false)
	n.outlast(ctx)
	n.wait(ctx, lease)
	if len(movers) == 1 && n.chance(2) { // the manual promises that it continues
		n.move(ctx, movers[0], n.database)
		return
	}
	n.stop(ctx, n.machines)
	if len(movers) > 1 {
		n.database = copied
	}
	n.restoreAll(ctx)
}

// leaveOneOut restores two nodes, and then lets the third wake up.
func (n *narrator) leaveOneOut(ctx context.Context) {
	order := n.shuffled(n.machines)
	out, rest := order[0], order[1:]
	if n.chance(2) {
		n.setDatabaseDown(true)
	}
	switch n.rand.IntN(3) {
	case 0:
		n.stop(ctx, order[:1])
	case 1:
		n.trace.add("FAULT", anyPartition, "%v is suspended", out)
		out.pause(time.Hour)
	} // otherwise it keeps running
	n.wait(ctx, oneOf(n.rand, time.Millisecond, 2*lease))
	n.stop(ctx, rest)
	n.restore(ctx, rest)
	if n.chance(4) {
		n.start(ctx, rest)
		n.wait(ctx, 2*lease)
		n.stop(ctx, rest)
		n.restore(ctx, rest)
	}
	wake := func() {
		n.setDatabaseDown(false)
		n.trace.add("FAULT", anyPartition, "%v wakes up", out)
		out.process.Load().Resume()
		n.start(ctx, order[:1])
	}
	if n.chance(2) {
		wake()
		n.outlast(ctx)
	}
	n.start(ctx, rest)
	n.wait(ctx, 2*lease)
	wake()
	n.insist(ctx, func(context.Context) error {
		if out.site.runs() {
			return &violation{leftOutNodesStop, anyPartition, fmt.Sprintf("%v still runs beside the restored cluster", out)}
		}
		return nil
	})
	n.wait(ctx, lease)
	n.stop(ctx, n.machines)
	n.restoreAll(ctx)
}

// leaveTwoOut restores a node that may be behind, and then restores it again with the others.
func (n *narrator) leaveTwoOut(ctx context.Context) {
	order := n.shuffled(n.machines)
	survivor, out := order[:1], order[1:]
	n.stop(ctx, survivor)
	n.wait(ctx, oneOf(n.rand, time.Millisecond, 2*lease, 3*lease))
	n.stop(ctx, out)
	n.restore(ctx, survivor)
	if !n.chance(6) {
		n.start(ctx, survivor)
		n.requireReplicas(ctx, survivor[0], "1")
		n.wait(ctx, oneOf(n.rand, lease/2, 4*lease))
	}
	if n.chance(4) { // they were not lost after all
		n.start(ctx, out)
		n.outlast(ctx)
	}
	n.stop(ctx, n.machines)
	n.restoreAll(ctx)
	n.start(ctx, n.machines)
	n.requireReplicas(ctx, survivor[0], "2")
}

// leaveOffsetsOut is like leaveTwoOut, with a group that has read beyond the survivor's records. Its offsets may have any
// number of replicas, so the survivor's copy may be behind, empty or missing.
func (n *narrator) leaveOffsetsOut(ctx context.Context) {
	order := n.shuffled(n.machines)
	survivor, out := order[:1], order[1:]
	n.insist(ctx, n.checkOffset) // creates the group's topic
	if !n.chance(3) {
		n.commitSoon(ctx, n.machines)
	}
	n.stop(ctx, survivor)
	n.commitSoon(ctx, out)
	n.stop(ctx, out)
	check := n.checkOffset
	if n.chance(3) { // the database may give the survivor the group's last offset, but not the records before that
		check = n.checkOffsetWithEpoch
	} else {
		n.setDatabaseDown(true)
	}
	n.restore(ctx, survivor)
	n.start(ctx, survivor)
	n.requireReplicas(ctx, survivor[0], "1")
	n.writeSoon(ctx, survivor, groupTarget)
	if n.chance(4) {
		n.commitSoon(ctx, survivor)
	}
	n.stop(ctx, n.machines)
	n.restoreAll(ctx)
	n.start(ctx, n.machines)
	n.requireReplicas(ctx, survivor[0], "2")
	n.insist(ctx, check)
}

// commitSoon tries for a while to write a record, and to commit the offset after it. The group's coordinator may be down.
func (n *narrator) commitSoon(ctx context.Context, machines []*machine) {
	via := n.writeSoon(ctx, machines, groupTarget)
	for deadline := time.Now().Add(2 * lease); time.Now().Before(deadline); {
		if n.commitLast(ctx, via) == nil || !sleep.For(ctx, headcountPause) {
			return
		}
	}
}

// missTrim deletes records while a node that has all of them is down.
func (n *narrator) missTrim(ctx context.Context) {
	n.idle(ctx)
	order := n.shuffled(n.machines)
	if preferred := n.writeSoon(ctx, n.machines, trimmed[0]); !n.chance(3) { // it would lead again after the restore
		order = slices.Insert(slices.DeleteFunc(order, func(m *machine) bool { return m == preferred }), 0, preferred)
	}
	n.stop(ctx, order[:1])
	for _, t := range trimmed {
		n.insist(ctx, func(ctx context.Context) error { return n.trim(ctx, oneOf(n.rand, order[1:]...), t) })
	}
	n.quiet.Store(!n.chance(3)) // another trim would hide that the records have returned
	n.wait(ctx, lease/2)
	n.stop(ctx, n.machines)
	n.restoreAll(ctx)
}

// loseDatabase stops all nodes at once, and leaves a database that does not return.
func (n *narrator) loseDatabase(ctx context.Context) {
	n.stopBy(ctx, n.machines, time.Millisecond, oneOf(n.rand, killBroker, cutPower, cutPower))
	n.setDatabaseDown(true)
	n.restoreAll(ctx)
}
