package loglet

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/cluster/logletreport"
)

// Invariant 2.
func TestSnapshotWaitsForEveryMember(t *testing.T) {
	ledBy(t, 1, func(b *broker) {
		b.followers = []int32{2}
		b.produce(1, "ab")
		b.pass(b.cfg.CheckpointInterval - interval)
		b.want("slot 1", "commit ab")
		b.pass(interval)
		b.want("slot 1", "sync 2")
		b.pass(2 * b.cfg.CheckpointInterval)
		b.want("snapshots")
		is(b, b.hear(b.level(3)), nil)
		b.want("snapshots", "3") // the idle loglet has written no further checkpoint
		b.want("slot 1", "settle 2")
	})
}

func TestCheckpointFollowsEnoughBytes(t *testing.T) {
	onBroker(t, func(b *broker) {
		b.cfg.CheckpointBytes = 2 * int64(len(entry(0, 0, 0, appendOf(1, "a")).Data))
		b.startUnder(1)
		for _, data := range []string{"a", "b", "c", "d"} {
			b.produce(1, data)
		}
		b.want("slot 1", "commit a", "commit b", "sync 2", "commit c", "commit d", "sync 4")
	})
}

func TestOneCheckpointIsProposedAtATime(t *testing.T) {
	onBroker(t, func(b *broker) {
		b.cfg.CheckpointInterval = interval
		b.startUnder(1)
		b.produce(1, "a")
		b.fail("propose", consensus.ErrOverloaded)
		b.pass(4 * interval)
		b.fail("propose", nil)
		b.pass(interval)
		equal(b, "entries", b.lastIndex(), 3)
	})
}

func TestDeletionWaitsForTheLiveMembers(t *testing.T) {
	ledBy(t, 1, func(b *broker) {
		b.produce(1, "abc")
		b.view(1).Pipeline.MoveStart(1, 2)
		synctest.Wait()
		b.want("slot 1", "commit abc", "start 2", "sync 3")
		is(b, b.hear(b.level(2)), nil)
		equal(b, "synced without broker 3", b.set.SyncedByAll(theLoglet, b.lastIndex()), false)
		b.fence(3)
		equal(b, "synced once it is fenced", b.set.SyncedByAll(theLoglet, b.lastIndex()), true)
	})
}

// Invariants 3 and 5.
func TestPartitionLeavesWithTheHoldersOfItsSeal(t *testing.T) {
	ledBy(t, 1, func(b *broker) {
		b.fail("propose", consensus.ErrOverloaded)
		b.produce(1, "a")
		b.beginLeaving(1)
		b.pass(interval)
		equal(b, "before the seal", b.state().Sealed, "[]")
		b.followers = nil
		b.fail("propose", nil)
		b.pass(interval)
		b.want("slot 1", "commit a", "sync 1")
		equal(b, "view", b.view(1), View{Terms: 1, Leader: 1, Sealed: true})
		equal(b, "with one holder", b.state().Sealed, "[]")
		is(b, b.hear(b.level(3)), nil)
		equal(b, "with a majority", b.state().Sealed, []logletreport.Sealed{{Topic: theTopic, Slot: 1, Holders: []int32{1, 3}}})

		b.release(1, false)
		b.beginLeaving(2)
		is(b, b.hear(b.level(2)), nil)
		is(b, b.hear(b.level(3)), nil)
		equal(b, "the next one", b.state().Sealed, []logletreport.Sealed{{Topic: theTopic, Partition: 1, Slot: 2, Holders: []int32{2, 1, 3}}})
	})
}

func TestSealWaitsBrieflyForTheLastMember(t *testing.T) {
	ledBy(t, 1, func(b *broker) {
		b.followers = []int32{2}
		b.beginLeaving(1)
		b.pass(interval - time.Millisecond)
		equal(b, "sealed early", len(b.state().Sealed), 0)
		b.pass(time.Millisecond)
		equal(b, "sealed", len(b.state().Sealed), 1)
	})
}

func TestCheckpointAfterASealIsAwaitedToo(t *testing.T) {
	withPipeline(t, func(t *testing.T, p *Pipeline, backend *recorder) {
		m, _ := machineWith(t, 1)
		leading := &term{pipeline: p}
		mustApply(t, m, entry(1, 1, 1, op{kind: opCheckpoint}))
		leading.checkpoint(m, p.cfg, true, time.Now())
		mustApply(t, m, entry(2, 1, 2, op{kind: opSeal, slot: 1}))
		leading.checkpoint(m, p.cfg, false, time.Now())
		backend.wantSequences(t, 1)
	})
}

func TestAnIdleTermShowsWhetherItCommits(t *testing.T) {
	onBroker(t, func(b *broker) {
		b.cfg.ProveAfter = commithealth.ProveAfter
		b.fail("propose", consensus.ErrOverloaded)
		b.startUnder(1)
		equal(b, "at first", b.set.Status()[0].State, commithealth.Committing)
		b.fence(2, 3) // so that it has no successor
		b.pass(8 * time.Second)
		equal(b, "while proposals fail", b.set.Status()[0].State, commithealth.NoCommits)
		b.fail("propose", nil)
		b.pass(2 * interval)
		equal(b, "afterwards", b.set.Status()[0].State, commithealth.Committing)
		equal(b, "entries", b.lastIndex(), 2)
		equal(b, "broken", b.set.Status()[0].Broken, "")
	})
}
