package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/sleep"
)

// This file has the episodes in which the only copy of a record returns to a partition that has continued without it.

// paired has two replicas, and one of them may acknowledge by itself.
var paired = target{"paired", 0}

// A pairing names the machines by their part in paired.
type pairing struct {
	holder    *machine // has acknowledged a record by itself
	heir      *machine // the other replica, which leads afterwards
	bystander *machine // has no replica
}

// overtakeHolder lets the heir delete the offset of the holder's record.
func (n *narrator) overtakeHolder(ctx context.Context) {
	n.strandRecord(ctx, func(p pairing) {
		const highWatermark = -1
		n.attemptSoon(ctx, func() error { return n.deleteBefore(ctx, p.heir, paired, highWatermark) })
		n.start(ctx, n.machines)
	})
}

// moveFromStoppedHolder moves the partition away from the holder before that returns.
func (n *narrator) moveFromStoppedHolder(ctx context.Context) {
	n.strandRecord(ctx, func(p pairing) {
		n.moveFromHolder(ctx, p)
		n.start(ctx, n.machines)
	})
}

// moveFromCutOffHolder moves the partition away from the holder while that runs, but cannot reach the heir.
func (n *narrator) moveFromCutOffHolder(ctx context.Context) {
	n.strandRecord(ctx, func(p pairing) {
		const outage = 6 * lease
		n.trace.add("FAULT", anyPartition, "%v cannot send to %v", p.holder, p.heir)
		p.holder.cutLink(p.heir, outage)
		n.start(ctx, n.machines)
		n.outlast(ctx)
		n.moveFromHolder(ctx, p)
		sleep.For(ctx, outage)
	})
}

// strandRecord lets one replica acknowledge a record just after the other has left the ISR, and makes the store lose that change.
// The heir then writes other records while the holder is down. bringBack starts the holder again.
func (n *narrator) strandRecord(ctx context.Context, bringBack func(pairing)) {
	const stranded = valuePrefix + "of a lost ISR."
	order := n.shuffled(n.machines)
	p := pairing{order[0], order[1], order[2]}
	n.beginPaired(ctx, p)
	n.idle(ctx)
	n.trace.add("FAULT", anyPartition, "%v is suspended", p.heir)
	p.heir.pause(time.Hour)

	dump := n.dumpBefore(ctx, p.holder, func() bool { return !slices.Contains(p.holder.isrOf(paired), int32(p.heir.host)) })
	acknowledged := n.sendPaired(ctx, p.holder, stranded) == nil
	n.stopBy(ctx, []*machine{p.bystander}, time.Millisecond, killBroker)
	n.stopBy(ctx, []*machine{p.holder}, time.Millisecond, killBroker, killBroker, stopBroker)
	n.putBack(dump)
	n.chronicle.doubtRecordsAfter(dump.copied)
	n.trace.add("FAULT", anyPartition, "%v wakes up", p.heir)
	p.heir.process.Load().Resume()
	n.start(ctx, []*machine{p.bystander})
	n.outlast(ctx)
	for range 1 + n.rand.IntN(3) {
		n.attemptSoon(ctx, func() error { return n.sendPaired(ctx, p.heir, "later") })
	}

	bringBack(p)
	n.outlast(ctx)
	n.outlast(ctx) // a moved replica is deleted only after the others have been checked
	n.stop(ctx, n.machines)
	n.restoreAll(ctx)
	inReplica := n.wantHolders(paired, stranded, 0) != nil
	if ctx.Err() == nil && acknowledged && !inReplica && !n.chronicle.census()[stranded] {
		n.history.violate(nothingIsDestroyed, anyPartition, "the record of %v that %v has acknowledged by itself is on no disk", paired, p.holder)
	}
}

// beginPaired creates the topic, and gives both replicas one record.
func (n *narrator) beginPaired(ctx context.Context, p pairing) {
	t := kmsg.CreateTopicsRequestTopic{
		Topic:             paired.topic,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{int32(p.holder.host), int32(p.heir.host)}}},
	}
	n.insist(ctx, func(ctx context.Context) error {
		return existing(n.createTopic(ctx, t, replicationSetting, isr, "min.insync.replicas", "1"))
	})
	n.insist(ctx, func(ctx context.Context) error { return n.sendPaired(ctx, p.holder, "common") })
	n.insist(ctx, func(context.Context) error { return n.wantHolders(paired, "common", 2) })
}

func (n *narrator) sendPaired(ctx context.Context, to *machine, value string) error {
	_, err := n.send(ctx, to, paired, valuesOfOneKey(value), kmsg.ProduceRequest{Acks: -1})
	return err
}

// moveFromHolder gives the holder's replica to the bystander.
func (n *narrator) moveFromHolder(ctx context.Context, p pairing) {
	n.attemptSoon(ctx, func() error {
		return n.assign(ctx, int32(p.heir.host), paired, []int32{int32(p.heir.host), int32(p.bystander.host)})
	})
	n.attemptSoon(ctx, func() error {
		if !slices.Contains(p.heir.isrOf(paired), int32(p.bystander.host)) {
			return fmt.Errorf("%v is not in sync", p.bystander)
		}
		return nil
	})
}

// attemptSoon repeats a step for a while. The nodes refuse it for good if they have noticed that the store went back.
func (n *narrator) attemptSoon(ctx context.Context, step func() error) {
	for deadline := time.Now().Add(3 * lease); time.Now().Before(deadline); {
		if step() == nil || !sleep.For(ctx, headcountPause) {
			return
		}
	}
}
