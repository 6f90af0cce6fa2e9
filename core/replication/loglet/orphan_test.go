package loglet

import (
	"errors"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// orphan ends the leadership. The operations, if any, are in the backend's log and not applied.
func (b *broker) orphan(unapplied ...op) {
	if len(unapplied) > 0 {
		b.replica().SetPaused(true)
		b.commit(unapplied...)
	}
	b.cluster.Depose()
	b.change(func(l *metadata.Loglet) { l.Leader = metadata.NoLeader })
}

func TestOrphanReportsItsCopies(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.commit(appendOf(1, "ab"))
		b.orphan()
		b.pass(interval)
		equal(b, "during an ordinary election", b.state(), logletreport.State{})
		b.pass(interval)
		equal(b, "unread at first", b.state().Unread, true)
		b.pass(b.cfg.MaxLagTime - 2*interval)
		equal(b, "state", b.state(), logletreport.State{
			Loglet: theLoglet, Terms: 1, Records: 2, Copies: []logletreport.SlotCopy{{Slot: 1, End: 2, HighWatermark: 2}, {Slot: 2}},
		})
		b.pass(interval)
		equal(b, "abandoned", b.state().Abandoned, true)
		b.want("process") // there was nothing to read

		b.elect(3)
		b.pass(4 * interval)
		equal(b, "with a leader", b.state(), logletreport.State{})
	})
}

func TestOrphanAppendsWhatItHasNotApplied(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.fence(2, 3)
		b.orphan(appendOf(1, "abc"), appendOf(7, "unknown"))
		b.pass(4 * interval)
		b.want("process", "stop", "read", "launch")
		b.want("slot 1", "salvage abc", "sync 3")
		b.wantLogged("unclean election", 0)
		s := b.state()
		equal(b, "unread", s.Unread, false)
		equal(b, "copy", s.Copies[0].Copy, election.Copy{End: 3})
	})
}

func TestOrphanStopsItsBackendOnlyIfAnUncleanElectionIsLikely(t *testing.T) {
	for name, obstacle := range map[string]func(*broker){
		"no controller":         func(b *broker) { b.fail("report", errBroken) },
		"a leader in the image": func(b *broker) { b.change(func(l *metadata.Loglet) { l.Leader = 2 }) },
	} {
		ledBy(t, 2, func(b *broker) {
			b.orphan(appendOf(1, "a"))
			obstacle(b)
			b.pass(b.cfg.MaxLagTime)
			equal(b, name, b.took("process"), "[]")
		})
	}
	ledBy(t, 2, func(b *broker) {
		b.fence(2) // a majority is left
		b.orphan(appendOf(1, "a"))
		b.pass(10 * interval)
		b.want("process")
		b.pass(interval)
		b.want("process", "stop", "read")
	})
}

// Invariant 6.
func TestUncleanElectionKeepsALogWithRecordsOfItsOwn(t *testing.T) {
	for name, tt := range map[string]struct {
		operation string
		err       error
		copied    int64 // to slot 2
		want      string
	}{
		"all records copied":       {"", nil, 1, "discard"},
		"a backend without reader": {"read", consensus.ErrUnsupported, 0, "set aside"},
		"an unreadable log":        {"read", errBroken, 0, "set aside"},
		"records that do not fit":  {"salvage 1", errBroken, 1, "set aside"},
		"a failed sync":            {"sync 1", errBroken, 1, "set aside"},
	} {
		t.Run(name, func(t *testing.T) {
			ledBy(t, 2, func(b *broker) {
				b.fail(tt.operation, tt.err)
				b.orphan(appendOf(1, "a"), appendOf(2, "b"))
				b.pass(12 * interval)
				s := b.state()
				equal(b, "unread", s.Unread, false)
				equal(b, "copied", s.Copies[1].End, tt.copied)
				if errors.Is(tt.err, errBroken) {
					b.wantLogged("unclean election", 1)
				}
				b.dissolve(true)
				b.want("disk", tt.want)
			})
		})
	}
}

func TestLeaderThatLacksAPartitionReportsItsCopies(t *testing.T) {
	ledBy(t, 1, func(b *broker) {
		b.fence(2, 3)
		failCommit(b, ErrIncomplete)
		b.change(func(l *metadata.Loglet) { l.Leader = metadata.NoLeader })
		b.pass(2 * interval)
		if s := b.state(); !s.Leads || s.Unread || len(s.Copies) != 2 || s.Ending == "" {
			b.Errorf("got %+v, want a leader with two copies that ends the loglet", s)
		}
	})
}

func TestFormerMemberOnlyReportsItsCopies(t *testing.T) {
	onBroker(t, func(b *broker) {
		b.cfg.ReplicaID, b.partitions[2].log.End = 9, 5
		b.startUnder(2)
		b.release(1, false)
		b.pass(interval)
		equal(b, "with a leader", b.state(), logletreport.State{})
		b.orphan()
		b.pass(interval)
		equal(b, "state", b.state(), logletreport.State{Loglet: theLoglet, Copies: []logletreport.SlotCopy{{Slot: 2, End: 5}}})
		equal(b, "backends", len(b.set.Backends()), 0)
		equal(b, "status", b.set.Status(), "[]")
	})
}

// Invariant 6: applying syncs nothing.
func TestOrphanSyncsWhatItHasAppliedBeforeItsLogIsDestroyed(t *testing.T) {
	for want, err := range map[string]error{"discard": nil, "set aside": errBroken} {
		ledBy(t, 2, func(b *broker) {
			b.fail("sync 1", err)
			b.commit(appendOf(1, "ab"))
			b.orphan()
			b.pass(3 * interval)
			b.want("slot 1", "commit ab", "sync 2")
			b.dissolve(true)
			b.want("disk", want)
		})
	}
}

// Invariant 6: the member has reached the end of the log, but its partitions have not.
func TestOrphanKeepsALogWithRecordsThatItCouldNotApply(t *testing.T) {
	for _, err := range []error{ErrIncomplete, errBroken} {
		t.Run(err.Error(), func(t *testing.T) {
			ledBy(t, 2, func(b *broker) {
				b.fail("commit 1", err)
				b.fail("salvage 1", err)
				b.commit(appendOf(1, "a"), appendOf(2, "b"))
				b.orphan()
				b.pass(12 * interval)
				equal(b, "the end of the other partition", b.state().Copies[1].End, 1)
				b.dissolve(true)
				b.want("disk", "set aside")
			})
		})
	}
}

// startForsaken restarts the broker after a partition has left uncleanly, on a disk that has no room for a copy.
func (b *broker) startForsaken() {
	b.commit(appendOf(1, "a"))
	b.stop()
	b.release(1, true)
	b.fail("copy aside", errBroken)
	b.took("process")
	b.start()
	b.pass(4 * minRelaunchPause)
	b.want("exit")
	b.want("process")
	b.took("disk")
}

// Invariant 6.
func TestBackendWaitsUntilItsLogsAreCopiedAside(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.startForsaken()
		b.fail("copy aside", nil)
		b.pass(maxRelaunchPause)
		b.want("disk", "copy aside")
		equal(b, "backends", len(b.set.Backends()), 1)
	})
}

// Invariant 6: the member has drained the log, but only into the partition that stayed.
func TestLogsThatCouldNotBeCopiedAreSetAside(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.startForsaken()
		b.fence(2, 3)
		b.orphan()
		b.pass(12 * interval)
		b.took("disk")
		b.release(2, true)
		b.record(metadata.RemoveLogletRecord{ID: theLoglet})
		b.want("disk", "set aside")
	})
}

// strand has slot 1 leave uncleanly with a record that the member has not applied. The loglet then finds a leader again.
func (b *broker) strand() {
	b.orphan(appendOf(1, "a"))
	b.release(1, true)
	b.replica().SetPaused(false)
	b.resume()
}

func (b *broker) resume() {
	b.change(func(l *metadata.Loglet) { l.Leader = 2 })
	b.elect(2)
	b.took("process")
	b.took("labels")
}

// checkpoint commits a checkpoint that all members have synced, and returns its index.
func (b *broker) checkpoint() uint64 {
	index := b.commit(op{kind: opCheckpoint})
	b.locked(func() { b.stable = index })
	b.pass(2 * savePause)
	return index
}

// Invariant 6.
func TestStrandedRecordsAreCopiedBeforeTheLogIsTrimmed(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.strand()
		b.join()
		b.want("labels") // they would forget slot 1
		b.want("disk")
		index := b.checkpoint()
		b.want("process", "stop", "launch")
		b.want("disk", "copy aside")
		b.want("labels", "label 2")
		equal(b, "snapshots", b.took("snapshots"), []uint64{index})

		b.checkpoint()
		b.want("disk")
	})
}

// Invariant 6. The backend keeps running, so that the other partitions can leave.
func TestLogIsNotTrimmedWhileItCannotBeCopied(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.strand()
		b.fail("copy aside", errBroken)
		index := b.checkpoint()
		b.pass(asidePause / 2)
		b.want("disk", "copy aside")
		b.want("process", "stop", "launch")
		b.want("snapshots")

		b.fail("copy aside", nil)
		b.pass(asidePause)
		b.want("disk", "copy aside")
		equal(b, "snapshots", b.took("snapshots"), []uint64{index})
	})
}

// Each attempt restarts the backend, which interrupts all its loglets.
func TestFailingCopyIsAttemptedLessAndLessOften(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.strand()
		b.fail("copy aside", errBroken)
		b.checkpoint()
		b.pass(5 * asidePause) // the attempts are at 0, 1, 3 and 7 pauses
		b.want("disk", "copy aside", "copy aside", "copy aside")
		b.wantLogged("cannot save a loglet's snapshot", 3)

		c := &b.set.cleanup
		is(b, c.attemptCopy(logID{"raft", theLoglet + 1}), errNotYet) // another loglet shares the pause
		b.want("disk")

		for range 100 {
			c.ledger.postponeCopy("raft", time.Now())
		}
		equal(b, "postponed beyond the limit", c.ledger.copyPostponed("raft", time.Now().Add(maxCopyPause)), false)
		c.ledger.noteCopied("raft")
		equal(b, "postponed after a copy", c.ledger.copyPostponed("raft", time.Now()), false)
	})
}

// Invariant 6: the loglet's next leader commits a record that this member's log did not have when it was drained.
func TestRecordsAfterTheDrainingAreStranded(t *testing.T) {
	for want, end := range map[string]func(*broker){
		"copy aside": func(b *broker) { b.checkpoint() },
		"set aside": func(b *broker) {
			b.release(2, false)
			b.record(metadata.RemoveLogletRecord{ID: theLoglet})
		},
	} {
		ledBy(t, 2, func(b *broker) {
			b.commit(appendOf(1, "a"))
			b.orphan()
			b.pass(3 * interval)
			b.release(1, true)
			b.resume()
			b.commit(appendOf(1, "b"))
			end(b)
			b.want("disk", want)
		})
	}
}

func TestDrainedLogIsTrimmedWithoutACopy(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.commit(appendOf(1, "a"))
		b.orphan()
		b.pass(3 * interval)
		b.release(1, true)
		b.resume()
		index := b.checkpoint()
		b.want("disk")
		equal(b, "snapshots", b.took("snapshots"), []uint64{index})
	})
}

// Invariant 6: the member drains the log only after slot 1 has left.
func TestDrainingCoversOnlyThePartitionsThatAreLeft(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.fence(2, 3)
		b.orphan(appendOf(1, "a"), appendOf(2, "b"))
		b.release(1, true)
		b.pass(12 * interval)
		b.want("slot 2", "salvage b", "sync 1")
		b.release(2, true)
		b.record(metadata.RemoveLogletRecord{ID: theLoglet})
		b.want("disk", "set aside")
	})
}

// Invariant 6: the starting node has not read the log, and so cannot know whether it has records without a label.
func TestLogThatItsLabelsProtectedAtTheStartStays(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.addLoglet()
		b.stop()
		b.dissolve(true)
		b.fail("label", errBroken) // the fake keeps the labels of only one group
		b.locked(func() { b.groups = []StoredGroup{{theLoglet, []Label{{Slot: 1, Topic: theTopic}}}} })
		b.start()
		b.partitions = b.partitions[:1]
		b.record(metadata.RemoveTopicRecord{ID: theTopic})
		b.record(metadata.RemoveLogletRecord{ID: theLoglet + 1})
		b.want("disk", "set aside")
	})
}
