package replica

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// trio is a loglet that broker 1 leads.
var trio = metadata.Loglet{
	ID: metadata.FirstLoglet, Backend: "a", Members: []consensus.Member{{BrokerID: 1}, {BrokerID: 2}, {BrokerID: 3}},
	Terms: 1, Leader: 1, InSync: []int32{1, 2, 3}, Formed: true,
}

// asJoining runs f in a synctest bubble, on the leader of a partition that has two records and is joining trio. Its
// followers have not fetched yet.
func asJoining(t *testing.T, f func(*testing.T, fixture), configs ...string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m, part, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2, 3}}, configs...)
		p := fixture{part, m, t, imgs}
		p.write(batchOf("a", "b"))
		p.publish(metadata.LogletRecord{Loglet: trio}, p.slotChange(metadata.Joining))
		f(t, p)
	})
}

// asCarried is like asJoining, but the partition has joined at offset 2, in leader epoch 1.
func asCarried(t *testing.T, f func(*testing.T, fixture, carried)) {
	t.Helper()
	asJoining(t, func(t *testing.T, p fixture) {
		p.publish(p.slotChange(metadata.Carried))
		c := carried{p.onLoglet}
		p.must(c.Restore(2))
		f(t, p, c)
	})
}

func (p fixture) slotChange(stage metadata.Stage) metadata.Record {
	slot := metadata.Slot{Loglet: trio.ID, Stage: stage}
	if stage != metadata.Joining {
		slot.Number, slot.Offset = 1, p.log.End()
	}
	return metadata.PartitionChangeRecord{TopicID: p.key.topic, Slot: &slot}
}

// followersAt reports that both followers have the current partition epoch and these records durably.
func (p fixture) followersAt(durable int64) {
	for id := int32(2); id <= 3; id++ {
		r := fetchOf(id, int64(id), p.log.End(), durable)
		r.PartitionEpoch = p.State().PartitionEpoch
		p.inSync.leader.followerFetched(p.leadership.Load(), r, time.Now())
	}
}

// appendLater appends in the background. The channel is empty for as long as the append waits.
func (p fixture) appendLater() <-chan error {
	done := make(chan error, 1)
	go func() {
		_, err := produce(p.Partition, AcksAll, "later")
		done <- err
	}()
	synctest.Wait()
	return done
}

func leaderBatch(offset int64, epoch int32, values ...string) []byte {
	b := record.Batch(batchOf(values...))
	b.SetBaseOffset(offset)
	b.SetLeaderEpoch(epoch)
	return b
}

func (p fixture) wantValues(want string) {
	p.t.Helper()
	if got := strings.Join(valuesOf(p.t, p.Partition, p.log.End()), ""); got != want {
		p.t.Errorf("the log holds %q, want %q", got, want)
	}
}

func commit(c carried, batches []byte) error {
	_, err := c.Commit(batches)
	return err
}

func TestJoinWaitsForEveryDisk(t *testing.T) {
	asJoining(t, func(t *testing.T, p fixture) {
		j := &join{partitionEpoch: -1}
		step := func(wantHeld, wantAsked bool) {
			t.Helper()
			p.inSync.advanceJoin(j, p.images.Current(), true, time.Now())
			if held := p.leadership.Load().held; held != wantHeld || (j.asked != nil) != wantAsked {
				t.Fatalf("held %t, asked %+v; want %t, %t", held, j.asked, wantHeld, wantAsked)
			}
		}
		step(false, false) // the followers may still count their page caches
		p.followersAt(1)
		step(true, false)
		held := p.appendLater()
		pass(2 * maxDrain)
		step(false, false)
		p.must(<-held)
		pass(drainPause)
		step(true, false)
		p.followersAt(3)
		step(true, true)
		pass(2 * maxDrain)
		step(true, true)
		if j.asked.End != 3 {
			t.Errorf("asked to join at %d, want 3", j.asked.End)
		}

		held = p.appendLater()
		p.publish(metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.TopicResource, Name: "orders"}, Name: "retention.ms", Value: new("-1")})
		synctest.Wait()
		if len(held) > 0 {
			t.Fatal("an image that does not answer the request has released the hold")
		}
		p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic}) // a refusal
		p.must(<-held)
	}, "durability.sync", "os")
}

func TestRequestsWaitThroughBothTransitions(t *testing.T) {
	asJoining(t, func(t *testing.T, p fixture) {
		p.followersAt(2)
		p.inSync.advanceJoin(&join{partitionEpoch: -1}, p.images.Current(), true, time.Now())
		held := p.appendLater()
		p.publish(p.slotChange(metadata.Carried))
		p.publish(p.slotChange(metadata.Leaving))
		if done, err := p.Acked(Appended{End: 2}, AcksAll); !done || err != nil {
			t.Errorf("a record from before the join: done %t, error %v", done, err)
		}
		synctest.Wait()
		if len(held) > 0 {
			t.Fatalf("the append has returned: %v", <-held)
		}
		p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic, Slot: &metadata.Slot{}, MinLeaderEpoch: 2})
		p.must(<-held)
		if epoch := p.log.EpochAt(2); epoch != 2 {
			t.Errorf("appended in epoch %d, want 2", epoch)
		}
	})
}

func TestOnlyAnElectionFencesConsumers(t *testing.T) {
	asJoining(t, func(t *testing.T, p fixture) {
		want := func(when string, epoch int32, code protocol.ErrorCode) {
			t.Helper()
			_, readErr := p.Read(ReadRequest{CurrentLeaderEpoch: epoch, LastFetchedEpoch: -1})
			_, _, _, listErr := p.ListOffset(EarliestTimestamp, epoch, ReadUncommitted)
			_, _, endErr := p.EpochEnd(epoch, 0)
			for _, err := range []error{readErr, listErr, endErr} {
				if protocol.CodeOf(err) != code {
					t.Errorf("%s, epoch %d: got %v, want code %d", when, epoch, err, code)
				}
			}
		}
		p.followersAt(2)
		p.inSync.advanceJoin(&join{partitionEpoch: -1}, p.images.Current(), true, time.Now())
		p.publish(p.slotChange(metadata.Carried))
		want("after the join", 0, protocol.None)
		p.publish(p.slotChange(metadata.Leaving))
		p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic, Slot: &metadata.Slot{}, MinLeaderEpoch: 2})
		for epoch := range int32(3) {
			want("after the return", epoch, protocol.None)
		}
		want("after the return", 3, protocol.UnknownLeaderEpoch)
		follower := fetchOf(2, 2, 2, 2)
		follower.CurrentLeaderEpoch = 1
		if _, err := p.Read(follower); protocol.CodeOf(err) != protocol.FencedLeaderEpoch {
			t.Errorf("a follower in an earlier epoch: got %v", err)
		}
		p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic, MinLeaderEpoch: 3})
		want("after any other new epoch", 2, protocol.FencedLeaderEpoch)
	})
}

func TestAMoveIsNoTruncationForConsumers(t *testing.T) {
	asCarried(t, func(t *testing.T, p fixture, c carried) {
		// want checks both ways in which a consumer validates a position in epoch 0.
		want := func(when string, end int64) {
			t.Helper()
			if epoch, got, err := p.EpochEnd(-1, 0); epoch != 0 || got != end || err != nil {
				t.Errorf("%s: epoch %d ends at %d, error %v; want epoch 0 to end at %d", when, epoch, got, err, end)
			}
			at, err := p.Read(ReadRequest{Offset: end, CurrentLeaderEpoch: -1, LastFetchedEpoch: 0})
			if at.Diverging != nil || err != nil {
				t.Errorf("%s: a fetch at the end diverges at %+v, error %v", when, at.Diverging, err)
			}
			beyond, err := p.Read(ReadRequest{Offset: end + 1, CurrentLeaderEpoch: -1, LastFetchedEpoch: 0})
			if d := beyond.Diverging; d == nil || *d != (EpochEnd{0, end}) {
				t.Errorf("%s: a fetch beyond the end diverges at %+v, error %v", when, d, err)
			}
		}
		leaving := p.slotChange(metadata.Leaving)
		c.Show(loglet.View{Terms: 1, Leader: 1})
		want("after the join", 2)
		p.must(commit(c, leaderBatch(2, 1, "c")))
		want("on the backend", 3)
		seen := p.leadership.Load()
		forgetful := *seen
		forgetful.moves = nil
		p.leadership.Store(&forgetful)
		want("after a restart", 3)
		p.leadership.Store(seen)
		p.publish(leaving)
		p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic, Slot: &metadata.Slot{}, MinLeaderEpoch: 2})
		p.write(batchOf("d"))
		want("after the return", 4)
		p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic, MinLeaderEpoch: 3})
		p.write(batchOf("e"))
		want("after an election", 4)

		follower := fetchOf(2, 2, 3, 3)
		follower.CurrentLeaderEpoch, follower.LastFetchedEpoch = 3, 0
		if got, err := p.Read(follower); got.Diverging == nil || *got.Diverging != (EpochEnd{0, 2}) {
			t.Errorf("a follower diverges at %+v, error %v; want the true end of epoch 0", got.Diverging, err)
		}
	})
}

func TestEpochsThatContinue(t *testing.T) {
	carried := &metadata.Slot{Stage: metadata.Carried}
	prev := &leadership{leader: 1, epoch: 5, slot: carried, moves: []int32{5}}
	for name, tt := range map[string]struct {
		next leadership
		want int32 // the last epoch that counts as 4
	}{
		"the same epoch":             {leadership{leader: 1, epoch: 5, slot: carried}, 5},
		"a return":                   {leadership{leader: 1, epoch: 6}, 6},
		"a return to another":        {leadership{leader: 2, epoch: 6}, 6},
		"a return after other terms": {leadership{leader: 1, epoch: 7}, 5},
		"an unclean return":          {leadership{leader: 1, epoch: 6, uncleanEpoch: 6}, 4},
		"the loglet's next term":     {leadership{leader: 1, epoch: 6, slot: carried}, 5},
	} {
		tt.next.moves = tt.next.movesAfter(prev)
		if got := tt.next.continuedUntil(4); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}

	last := &leadership{}
	for epoch := int32(1); epoch <= 2*maxMoves; epoch++ {
		next := &leadership{epoch: epoch}
		if !last.onLoglet() {
			next.slot = carried
		}
		next.moves = next.movesAfter(last)
		last = next
	}
	if len(last.moves) != maxMoves || last.continuedUntil(maxMoves) != last.epoch {
		t.Errorf("after %d moves it remembers %v", last.epoch, last.moves)
	}
}

// The goroutine that changes ISRs may get the mutex before the tracker is forgotten.
func TestISRChangeOfARetiredPartition(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		pass(2 * p.m.cfg.ReplicaLagTimeMax)
		p.write(batchOf("a"))
		p.inSync.leader.reviewISR(time.Now())
		p.leadership.Store(nil)
		if _, _, ok := p.inSync.leader.isrRequest(time.Now()); ok || p.m.isr.pending.empty() {
			t.Errorf("requested: %t, pending: %t; want only a pending change", ok, !p.m.isr.pending.empty())
		}
	})
}

func TestHoldIsBounded(t *testing.T) {
	asJoining(t, func(t *testing.T, p fixture) {
		p.followersAt(2)
		p.inSync.advanceJoin(&join{partitionEpoch: -1}, p.images.Current(), true, time.Now())
		wantCode(t, <-p.appendLater(), protocol.NotEnoughReplicas)
		deadline := time.Now().Add(time.Second)
		for range 3 { // the partitions of one request
			_, err := p.Append(batchOf("a"), AcksAll, AppendOptions{Deadline: deadline})
			wantCode(t, err, protocol.NotEnoughReplicas)
		}
		if late := time.Since(deadline); late != 0 {
			t.Errorf("the request ended %s after its deadline", late)
		}
	})
}

func TestFallbackKeepsThePromise(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, part, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}},
			"quorate.replication", "a", "durability.sync", "os", "min.insync.replicas", "1")
		p := fixture{part, m, t, imgs}
		a, err := produce(part, AcksLeader, "a")
		p.must(err)
		pass(time.Second)
		p.followersAt(0)
		if done, _ := p.Acked(a, AcksLeader); done {
			t.Error("acknowledged on one disk")
		}
		p.followersAt(1)
		if done, err := p.Acked(a, AcksLeader); !done || err != nil {
			t.Errorf("on two disks: done %t, error %v", done, err)
		}
		p.setISR(1)
		_, err = produce(part, AcksLeader, "b")
		wantCode(t, err, protocol.NotEnoughReplicas)
	})
}

func TestNewTermCutsOnlyTheUncommittedTail(t *testing.T) {
	asCarried(t, func(t *testing.T, p fixture, c carried) {
		c.Show(loglet.View{Terms: 1, Leader: 1})
		for _, value := range []string{"c", "x"} { // as the leader appends them
			_, err := p.log.AppendAsLeader(1, batchOf(value), log.AppendOptions{})
			p.must(err)
		}
		replay := func() {
			p.must(commit(c, leaderBatch(2, 1, "c")))
			p.must(c.Cut(3, 2, false))
			p.must(commit(c, leaderBatch(3, 2, "d", "e")))
		}
		replay()
		p.wantValues("abcde")
		if done, err := p.Acked(Appended{End: 4, LeaderEpoch: 1}, AcksAll); !done || protocol.CodeOf(err) != protocol.NotLeaderOrFollower {
			t.Errorf("the record that was cut: done %t, error %v", done, err)
		}

		p.must(c.Cut(2, 1, false))
		replay() // as after a restart
		p.wantValues("abcde")
		p.must(p.discarder.deleteBefore(5))
		replay()
		p.wantOffsets(5, 5, 5)

		c.Show(loglet.View{Terms: 2, Leader: 3})
		if leader, epoch := p.m.Leader(p.key.topic, 0, p.images.Current().Partition(p.key.topic, 0)); leader != 3 || epoch != 2 {
			t.Errorf("broker %d leads in epoch %d, want 3 in 2", leader, epoch)
		}
	})
}

// Some clients stay with a follower that answers with an error, as long as the metadata shows the same leader.
func TestCutOffMemberSendsConsumersToTheLeader(t *testing.T) {
	asCarried(t, func(t *testing.T, p fixture, c carried) {
		without := trio
		without.Terms, without.Leader, without.InSync, without.Slots = 2, 2, []int32{2, 3}, 1
		p.publish(metadata.LogletRecord{Loglet: without})
		c.Show(loglet.View{Terms: 2, Leader: metadata.NoLeader})
		res, err := p.Read(ReadRequest{Offset: 2, MaxBytes: 1 << 20, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, Nearby: []int32{1}})
		if err != nil || res.ReadFrom == nil || *res.ReadFrom != 2 {
			t.Errorf("got %+v, %v, want a referral to broker 2", res, err)
		}
	})
}

func TestLogThatDoesNotFitTheLoglet(t *testing.T) {
	asCarried(t, func(t *testing.T, p fixture, c carried) {
		corrupt := leaderBatch(2, 1, "c")
		corrupt[len(corrupt)-1]++
		for want, err := range map[string]error{
			"had synced up to 3":       c.Restore(3),
			"continues at 3":           commit(c, leaderBatch(3, 1, "d")),
			"has leader epoch 0":       commit(c, leaderBatch(0, 1, "a", "b")),
			"records from the backend": commit(c, corrupt),
			"up to 2 are committed":    c.Cut(0, 2, false),
		} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		p.wantValues("ab")
	})
}

// In-sync replicas may have acknowledged other records by the time a slow member gets to these entries.
func TestLogletLeavesAloneWhatHasLeft(t *testing.T) {
	asCarried(t, func(t *testing.T, p fixture, c carried) {
		p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic, Slot: &metadata.Slot{}, MinLeaderEpoch: 2})
		p.write(batchOf("c"))
		p.must(c.Cut(2, 9, false))
		p.must(commit(c, leaderBatch(3, 9, "x")))
		c.Show(loglet.View{Terms: 9, Leader: 2})
		p.wantValues("abc")
		if !p.State().Leader {
			t.Error("the loglet has deposed the leader")
		}
	})
}

func TestRecordsAreDeletedAtACheckpoint(t *testing.T) {
	asCarried(t, func(t *testing.T, p fixture, c carried) {
		p.must(c.MoveStart(1, 7))
		p.wantOffsets(0, 2, 2)
		p.must(c.Sync(t.Context(), 2))
		p.wantOffsets(1, 2, 2)
	})
}

func TestOwnStartDoesNotAnswerAProposedDeletion(t *testing.T) {
	for _, tt := range []struct {
		name                   string
		proposed, offset, want int64
	}{
		{"proposed", 2, 2, 1},
		{"covered by a further one", 2, 1, 0},
		{"nothing to delete", 2, 0, 2},
		{"begun before the join", 0, 2, 2},
	} {
		asCarried(t, func(t *testing.T, p fixture, c carried) {
			c.Show(loglet.View{Terms: 1, Leader: 1})
			p.must(p.log.MoveStart(2))
			p.onLoglet.proposed = tt.proposed
			if low, err := p.via().LowWatermark(tt.offset); low != tt.want || err != nil {
				t.Errorf("%s: got %d, %v; want %d", tt.name, low, err, tt.want)
			}
		})
	}
}

func TestCompactionWaitsForEveryMember(t *testing.T) {
	asCarried(t, func(t *testing.T, p fixture, c carried) {
		p.must(commit(c, leaderBatch(2, 1, "c")))
		before := p.via().Compactable()
		c.Settle(3)
		if before != 2 || p.via().Compactable() != 3 {
			t.Errorf("compactable up to %d and then %d, want 2 and 3", before, p.via().Compactable())
		}
	})
}
