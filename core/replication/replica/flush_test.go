package replica

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/record"
)

// With durability.sync=os, a log acknowledges immediately and syncs as its topic says.
func TestFlushOfThePageCache(t *testing.T) {
	for _, tt := range []struct {
		name    string
		configs []string
		after   time.Duration
		want    int64
	}{
		{"by default, not before the commit log does", nil, DefaultConfig().Commit.FlushInterval - time.Millisecond, 0},
		{"after flush.ms", []string{"flush.ms", "1000"}, 1100 * time.Millisecond, 3},
		{"not before flush.ms", []string{"flush.ms", "1000"}, 1099 * time.Millisecond, 0}, // the first check is after 100 ms
		{"after flush.messages", []string{"flush.messages", "3"}, 0, 3},
		{"when a segment is full", []string{"segment.bytes", "100"}, 100 * time.Millisecond, 3},
	} {
		t.Run(tt.name, func(t *testing.T) {
			asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
				p.background(p.m.logs.runHousekeeping)
				for range 3 {
					if p.log.Durable() != 0 {
						t.Errorf("durable offset is %d, want 0", p.log.Durable())
					}
					a, err := produce(p.Partition, AcksAll, "of a batch that fills its segment of a hundred bytes")
					p.must(err)
					if done, err := p.Acked(a, AcksAll); !done || err != nil {
						t.Errorf("not acknowledged from the page cache: %v", err)
					}
				}
				if after := p.leadership.Load().settings.flush.After; tt.configs == nil && after <= time.Hour {
					t.Errorf("flush.ms is %v by default", after)
				}
				pass(tt.after)
				if p.log.Durable() != tt.want {
					t.Errorf("durable offset is %d, want %d", p.log.Durable(), tt.want)
				}
			}, append(tt.configs, "durability.sync", "os", "min.insync.replicas", "1")...)
		})
	}
}

// The log is synced every flush.messages records. A value of 1 syncs before each acknowledgement.
func TestFlushMessages(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		p.background(p.m.logs.runHousekeeping)
		for i, want := range []int64{0, 0, 3, 3} {
			_, err := produce(p.Partition, AcksLeader, "a")
			p.must(err)
			pass(0)
			if p.log.Durable() != want {
				t.Errorf("after %d records the durable offset is %d, want %d", i+1, p.log.Durable(), want)
			}
		}
	}, "durability.sync", "os", "flush.messages", "3")
	for _, configs := range [][]string{{"flush.messages", "1"}, {"flush.ms", "0"}} {
		m, p, _ := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1}, ISR: []int32{1}}, append(configs, "durability.sync", "os")...)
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
	if _, err := p.inSync.Append(before, batchOf("a"), log.AppendOptions{}); err != nil {
		t.Fatal(err)
	}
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
		pos, ok := p.inSync.follower.position(2)
		if !ok {
			t.Error("the partition is not following")
		}
		b := record.Batch(batchOf(value))
		b.SetBaseOffset(pos.offset)
		b.SetLeaderEpoch(1)
		resp := kmsg.NewFetchResponseTopicPartition()
		resp.RecordBatches = b
		return p.inSync.follower.follow(pos, &resp)
	}
	if err := follow(strings.Repeat("x", int(m.cfg.Commit.QueueBytes))); err != nil {
		t.Fatal(err)
	}
	followed := make(chan error, 1)
	go func() { followed <- follow("waits") }()
	for range 50 {
		locked := make(chan struct{})
		go func() { p.inSync.follower.position(2); close(locked) }()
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
		pos, ok := p.inSync.follower.position(2)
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
		if err := p.inSync.follower.follow(pos, &resp); err != nil || p.log.End() != tt.end {
			t.Errorf("after batches of epochs %v the log ends at %d, want %d: %v", tt.epochs, p.log.End(), tt.end, err)
		}
	}
}

// A follower counts copied records towards flush.messages, and restarts the count after a truncation.
func TestFollowerFlushMessages(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		p.background(p.m.logs.runHousekeeping)
		for i, want := range []int64{0, 0, 3, 1, 1, 1, 4} {
			resp := p.response(1, 0)
			if i == 3 {
				resp = p.divergence(1)
			}
			p.must(p.receive(resp))
			if p.log.Durable() != want {
				t.Errorf("step %d: the durable offset is %d, want %d; the log ends at %d", i+1, p.log.Durable(), want, p.log.End())
			}
		}
	}, "durability.sync", "os", "flush.messages", "3")
}
