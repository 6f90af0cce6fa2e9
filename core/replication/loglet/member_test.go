package loglet

import (
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// Invariant 1.
func TestOnlyTheBackendCommits(t *testing.T) {
	ledBy(t, 1, func(b *broker) {
		b.fail("propose", consensus.ErrOverloaded)
		b.produce(1, "a")
		b.pass(interval)
		b.want("slot 1")
		b.cluster.NextOutcome(consensustest.UnknownCommitted)
		b.fail("propose", nil)
		b.pass(interval)
		b.want("slot 1", "commit a")

		b.view(1).Pipeline.Append(1, []byte("b"), true)
		b.set.Flush()
		synctest.Wait()
		b.want("slot 1", "commit b")
	})
}

func TestNewTermCutsWhatTheLeaderHasNotCommitted(t *testing.T) {
	ledBy(t, 1, func(b *broker) {
		b.produce(1, "ab")
		b.fail("propose", consensus.ErrOverloaded)
		b.produce(1, "lost")
		b.elect(3)
		equal(b, "view", b.view(1), View{Terms: 2, Leader: 3})
		b.fail("propose", nil)
		b.elect(1)
		b.produce(1, "c") // before the controller has recorded the term
		b.pass(interval)
		b.want("slot 1", "commit ab", "cut 2", "cut 2", "commit c")
		equal(b, "state", b.state(), logletreport.State{
			Loglet: theLoglet, Terms: 3, Leads: true, InSync: []int32{2, 1, 3}, Epochs: map[int32]int64{1: 1, 2: 2, 3: 3},
		})

		b.change(func(l *metadata.Loglet) { l.Terms = 3 })
		b.pass(interval)
		equal(b, "state once the image has it", b.state(), logletreport.State{})
	})
}

// Invariant 4.
func TestMemberWaitsForItsImage(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.commit(appendOf(1, "a"), appendOf(3, "b"))
		b.commit(appendOf(1, "c"), appendOf(2, "left"))
		b.elect(1)
		b.want("slot 1")
		equal(b, "view", b.view(1), View{Terms: 1, Leader: metadata.NoLeader})
		b.release(2, false)
		b.join()
		b.produce(3, "d")
		b.want("slot 1", "commit a", "commit c", "cut 2")
		b.want("slot 2")
		b.want("slot 3", "restore 0", "commit b", "cut 1", "commit d")
	})
}

// Invariant 5: an unclean election skips that many epochs.
func TestUnrecordedTermsAreBounded(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.replica().SetPaused(true)
		for n := range uint64(metadata.MaxUnrecordedTerms) {
			b.cluster.Elect(2, 11+n)
		}
		b.replica().SetPaused(false)
		synctest.Wait()
		equal(b, "leader at the limit", b.view(1).Leader, 2)
		b.elect(1)
		equal(b, "view beyond it", b.view(1), View{Terms: metadata.MaxUnrecordedTerms + 2, Leader: metadata.NoLeader})
		b.pass(3 * interval)
		b.change(func(l *metadata.Loglet) { l.Terms = b.state().Terms })
		equal(b, "leader once the terms are recorded", b.view(1).Leader, 1)
	})
}

// Invariant 3.
func TestEpochStandsStillFromTheSeal(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.commit(op{kind: opSeal, slot: 1})
		equal(b, "sealed", b.view(1), View{Terms: 1, Leader: 2, Sealed: true})
		b.elect(3)
		equal(b, "sealed, in the next term", b.view(1), View{Terms: 1, Leader: metadata.NoLeader, Sealed: true})
		equal(b, "the other partition", b.view(2), View{Terms: 2, Leader: 3})
	})
}

// Invariant 2.
func TestFollowerSavesWhatTheLeaderCallsStable(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		index := b.commit(appendOf(1, "ab"), op{kind: opCheckpoint})
		b.want("slot 1", "commit ab", "sync 2")
		b.want("peers", "call 2")
		want := b.level(1)
		want.Bytes = int64(len(b.cluster.Entries()[1].Data))
		equal(b, "progress", b.reported(), want)
		b.pass(interval)
		b.want("snapshots")
		equal(b, "retained bytes", b.set.Status()[0].RetainedBytes, want.Bytes)

		b.locked(func() { b.stable = index })
		b.pass(interval)
		b.want("snapshots", "2")
		b.want("slot 1", "settle 2")
		equal(b, "status", b.set.Status(), []Status{{ID: theLoglet, Backend: "raft", Leader: 2, Terms: 1, Partitions: 2, State: commithealth.Committing, Applied: 2, AppliedBytes: want.Bytes}})

		b.stop()
		b.commit(appendOf(1, "c"))
		b.start()
		b.want("slot 1", "restore 0", "restore 2", "cut 2", "commit c")
		equal(b, "synced after a restart", b.reported().Synced, index)
		b.stop()
		b.wantLogged("level=", 0)
	})
}

func TestMemberThatCannotApplyTellsTheLeader(t *testing.T) {
	for operation, err := range map[string]error{
		"restore 1": errBroken, "cut 1": errBroken, "commit 1": errBroken, "sync 1": errBroken,
		"open": consensus.ErrGroupNotFound, "subscribe": consensus.ErrAheadOfLog,
	} {
		t.Run(operation, func(t *testing.T) {
			onBroker(t, func(b *broker) {
				b.fail(operation, err)
				b.startUnder(2)
				b.commit(appendOf(1, "a"), op{kind: opCheckpoint})
				b.fail(operation, nil)
				b.commit(appendOf(2, "b"))
				b.pass(interval)
				b.want("slot 2")
				p := b.reported()
				contains(b, p.Broken, err.Error())
				equal(b, "synced", p.Synced, 0)
				equal(b, "lacks", p.Lacks, "[]")
			})
		})
	}
}

func TestMemberContinuesWithoutAnIncompletePartition(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.fail("commit 1", ErrIncomplete)
		b.locked(func() { b.stable = 2 })
		b.commit(appendOf(1, "a"), appendOf(2, "b"), op{kind: opCheckpoint})
		b.pass(4 * interval)
		b.want("slot 2", "commit b", "sync 1")
		b.want("snapshots")
		equal(b, "lacks", b.reported().Lacks, "[0 1]")
		equal(b, "leaders", []int32{b.view(1).Leader, b.view(2).Leader}, []int32{metadata.NoLeader, 2})
		equal(b, "state", b.state(), logletreport.State{})
	})
}

func TestOlderCopyOfADiskDoesNotVote(t *testing.T) {
	onBroker(t, func(b *broker) {
		b.partitions[2].log.LossRisk = election.RolledBack
		b.change(func(l *metadata.Loglet) { l.Leader = 2 })
		b.start()
		b.pass(interval)
		b.want("group")
		contains(b, b.reported().Broken, "older copy")
	})
}

func TestJoiningPartitionIsLabeledAndShownItsLeader(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.fail("label", errBroken)
		b.join()
		equal(b, "view", b.view(3), View{Terms: 1, Leader: 2})
		b.fail("label", nil)
		b.record()
		b.record()
		b.want("labels", "label 3", "label 3")

		groups, _ := b.Groups("raft")
		want := map[uint32]Label{1: {1, theTopic, 0, 1}, 2: {2, theTopic, 1, 1}, 3: {3, theTopic, 2, 0}}
		equal(b, "from the labels", groups[0].Slots(), want)
		equal(b, "from the image", StoredGroup{ID: theLoglet}.Slots(b.img), want)
	})
}
