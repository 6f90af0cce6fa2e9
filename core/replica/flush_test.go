package replica

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/protocol/record"
)

// With durability.sync=os, a log acknowledges immediately and syncs after flush.ms or a roll.
func TestFlushOfThePageCache(t *testing.T) {
	for _, tt := range []struct {
		name    string
		configs []string
		after   time.Duration // time until the second check
		want    bool
	}{
		{"never by default", nil, time.Hour, false},
		{"after flush.ms", []string{"flush.ms", "1000"}, time.Second, true},
		{"not before flush.ms", []string{"flush.ms", "1000"}, 999 * time.Millisecond, false},
		{"when a segment is full", []string{"segment.bytes", "100"}, 0, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, p, _ := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1}, ISR: []int32{1}}, append(tt.configs, "durability.sync", "os")...)
			for range 3 {
				a, err := produce(p, AcksAll, "of a batch that fills its segment of a hundred bytes")
				if err != nil {
					t.Fatal(err)
				}
				if done, err := p.Acked(a, AcksAll); !done || err != nil {
					t.Errorf("not acknowledged from the page cache: %v", err)
				}
			}
			if p.log.Durable() != 0 {
				t.Errorf("durable offset is %d, want 0", p.log.Durable())
			}
			now := time.Now()
			due := p.flusher.flushDue(now) || p.flusher.flushDue(now.Add(tt.after))
			if due != tt.want {
				t.Errorf("due is %v, want %v", due, tt.want)
			}
			p.flusher.syncLog(t.Context())
			if p.flusher.flushDue(now.Add(2*time.Hour)) || p.log.Durable() != 3 {
				t.Errorf("after the sync: durable offset is %d, want 3 and no flush due", p.log.Durable())
			}
		})
	}
}

// The log is synced every flush.messages records. A value of 1 syncs before each acknowledgement.
func TestFlushMessages(t *testing.T) {
	m, p, _ := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1}, ISR: []int32{1}}, "durability.sync", "os", "flush.messages", "3")
	m.syncs.pop() // the new leader's sync
	p.flusher.queued.Store(false)
	for i := range 4 {
		if _, err := produce(p, AcksLeader, "a"); err != nil {
			t.Fatal(err)
		}
		if queued := p.flusher.queued.Load(); queued != (i >= 2) {
			t.Errorf("after %d records queued is %v", i+1, queued)
		}
	}
	for _, configs := range [][]string{{"flush.messages", "1"}, {"flush.ms", "0"}} {
		m, p, _ = leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1}, ISR: []int32{1}}, append(configs, "durability.sync", "os")...)
		release := m.cfg.FS.(*faultFS).hold()
		a, err := produce(p, AcksLeader, "a")
		if err != nil {
			t.Fatal(err)
		}
		if done, _ := p.Acked(a, AcksLeader); done {
			t.Errorf("%v: acknowledged before it was synced", configs)
		}
		release()
	}
}

// If the topic switches to durability.sync=os during an append, the append must advance the high
// watermark itself, because it bypasses the commit log.
func TestAppendThatWaitedWhileTheSyncModeChanged(t *testing.T) {
	m, p, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1}, ISR: []int32{1}})
	before := p.leadership.Load()
	imgs.replay(t, metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.TopicResource, Name: "orders"}, Name: "durability.sync", Value: new("os")})
	m.OnImage(nil, imgs.Current())
	a, err := p.log.AppendAsLeader(before.epoch, batchOf("a"))
	if err != nil {
		t.Fatal(err)
	}
	p.appended(before, a.End)
	if got := p.State().HighWatermark; got != 1 {
		t.Errorf("high watermark is %d, want 1", got)
	}
}

// A follower that waits for space in the commit log must not hold the partition's mutex.
func TestFullCommitLogDoesNotLockPartition(t *testing.T) {
	m, p, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: []int32{1, 2}})
	imgs.replay(t, metadata.PartitionChangeRecord{TopicID: metadata.UUID{1}, Leader: new(int32(2))})
	m.OnImage(nil, imgs.Current())
	release := m.cfg.FS.(*faultFS).hold()
	defer release()
	follow := func(value string) error {
		pos, ok := p.follower.position(2)
		if !ok {
			t.Error("the partition is not following")
		}
		b := record.Batch(batchOf(value))
		b.SetBaseOffset(pos.offset)
		b.SetLeaderEpoch(1)
		resp := kmsg.NewFetchResponseTopicPartition()
		resp.RecordBatches = b
		return p.follower.follow(pos, &resp)
	}
	if err := follow(strings.Repeat("x", int(m.cfg.Commit.QueueBytes))); err != nil {
		t.Fatal(err)
	}
	followed := make(chan error, 1)
	go func() { followed <- follow("waits") }()
	for range 50 {
		locked := make(chan struct{})
		go func() { p.follower.position(2); close(locked) }()
		select {
		case <-locked:
		case <-time.After(time.Minute):
			t.Fatal("the partition is locked")
		}
		time.Sleep(time.Millisecond)
	}
	if len(followed) > 0 {
		t.Error("the append did not wait for the commit log")
	}
	release()
	if err := <-followed; err != nil || p.log.End() != 2 {
		t.Errorf("the log ends at %d: %v", p.log.End(), err)
	}
}

// A deposed leader may send batches that it copied from its successor. Appending them after a
// divergent tail would hide the divergence.
func TestFollowerIgnoresBatchesFromLaterEpochs(t *testing.T) {
	m, p, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: []int32{1, 2}})
	imgs.replay(t, metadata.PartitionChangeRecord{TopicID: metadata.UUID{1}, Leader: new(int32(2))})
	m.OnImage(nil, imgs.Current())
	for _, tt := range []struct {
		epochs []int32
		end    int64
	}{{[]int32{1, 1, 2, 2}, 2}, {[]int32{2}, 2}, {[]int32{1}, 3}} {
		pos, ok := p.follower.position(2)
		if !ok {
			t.Fatal("the partition is not following")
		}
		resp := kmsg.NewFetchResponseTopicPartition()
		for i, epoch := range tt.epochs {
			b := record.Batch(batchOf("a"))
			b.SetBaseOffset(pos.offset + int64(i))
			b.SetLeaderEpoch(epoch)
			resp.RecordBatches = append(resp.RecordBatches, b...)
		}
		if err := p.follower.follow(pos, &resp); err != nil || p.log.End() != tt.end {
			t.Errorf("after batches of epochs %v the log ends at %d, want %d: %v", tt.epochs, p.log.End(), tt.end, err)
		}
	}
}

// A follower counts copied records towards flush.messages, and restarts the count after a truncation.
func TestFollowerFlushMessages(t *testing.T) {
	m, p, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: []int32{1, 2}}, "durability.sync", "os", "flush.messages", "3")
	imgs.replay(t, metadata.PartitionChangeRecord{TopicID: metadata.UUID{1}, Leader: new(int32(2))})
	m.OnImage(nil, imgs.Current())
	m.syncs.pop() // the new leader's sync
	p.flusher.queued.Store(false)
	follow := func(answer func(*kmsg.FetchResponseTopicPartition)) {
		t.Helper()
		pos, ok := p.follower.position(2)
		if !ok {
			t.Fatal("the partition is not following")
		}
		resp := kmsg.NewFetchResponseTopicPartition()
		answer(&resp)
		if err := p.follower.follow(pos, &resp); err != nil {
			t.Fatal(err)
		}
	}
	records := func(resp *kmsg.FetchResponseTopicPartition) {
		b := record.Batch(batchOf("a"))
		b.SetBaseOffset(p.log.End())
		b.SetLeaderEpoch(1)
		resp.RecordBatches = b
	}
	truncate := func(resp *kmsg.FetchResponseTopicPartition) {
		resp.DivergingEpoch.Epoch, resp.DivergingEpoch.EndOffset = 1, 1
	}
	for i, step := range []struct {
		answer func(*kmsg.FetchResponseTopicPartition)
		queued bool
	}{{records, false}, {records, false}, {records, true}, {truncate, false}, {records, false}, {records, false}, {records, true}} {
		follow(step.answer)
		if queued := p.flusher.queued.Swap(false); queued != step.queued {
			t.Errorf("step %d: sync queued is %v, the log ends at %d", i+1, queued, p.log.End())
		}
	}
}

func TestRunningBrokerSyncsAsConfigured(t *testing.T) {
	for _, setting := range [][]string{{"flush.ms", "500"}, {"flush.messages", "2"}} {
		asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
			var workers errgroup.Group
			p.background(p.m.runFlush)
			p.background(func(ctx context.Context) error {
				p.m.syncs.run(ctx, &workers, 2)
				return workers.Wait()
			})
			a, err := produce(p.Partition, AcksLeader, "a", "b")
			p.must(err)
			if pass(time.Second); p.log.Durable() != a.End {
				t.Errorf("%v: durable end is %d, want %d", setting, p.log.Durable(), a.End)
			}
		}, append(setting, "durability.sync", "os")...)
	}
}

func TestSyncerWakesOneWorkerPerRequest(t *testing.T) {
	s, first, second := newSyncer(), &flusher{}, &flusher{}
	for _, f := range []*flusher{first, second, first} {
		s.add(f)
	}
	var got []*flusher
	for len(s.kick) > 0 {
		<-s.kick
		got = append(got, s.pop())
	}
	if !slices.Equal(got, []*flusher{first, second}) {
		t.Errorf("%d wake-ups, want one for each of 2 flushers, in order", len(got))
	}
}
