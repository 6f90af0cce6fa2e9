package replica

import (
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

func TestDeleteRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 3, func(cfg *Config) { cfg.FetchMaxWait = 20 * time.Second }) // a new start must end the long poll
		topic := c.topic("orders", 1, []int32{1, 2, 3}, "segment.bytes", "400")
		p := c.on(1, topic)
		for i := range 40 {
			c.mustProduce(p, AcksAll, strconv.Itoa(i))
		}
		before, err := p.DeleteRecords(t.Context(), 25)
		if err != nil || before != 25 {
			t.Fatalf("got %d, %v", before, err)
		}
		ctx, cancel := contextWithin(60 * time.Second)
		defer cancel()
		began := time.Now()
		low, err := p.AwaitLowWatermark(ctx, before)
		if err != nil || low != 25 {
			t.Fatalf("low watermark %d, %v", low, err)
		}
		if took := time.Since(began); took > 15*time.Second {
			t.Errorf("the followers were told after %v", took)
		}
		for id := range c.nodes {
			if got := c.on(id, topic).State().Start; got != 25 {
				t.Errorf("broker %d: log start is %d, want 25", id, got)
			}
			c.await("the files are gone", func() bool { return c.on(id, topic).log.Size() < 1500 })
		}
		_, err = p.Read(readAt(24))
		wantCode(t, err, protocol.OffsetOutOfRange)
		if got := valuesOf(t, p, 40); !slices.Equal(got[len(got)-15:], numbers(25, 40)) {
			t.Errorf("values from 25 on: got %v", got)
		}
		// The new start survives a crash and a leader change.
		c.crash(1)
		c.fence(1)
		c.start(1)
		c.await("there is a leader", func() bool { return c.image.Load().Partition(topic, 0).Leader > 1 })
		if got, _, _, err := c.on(c.image.Load().Partition(topic, 0).Leader, topic).ListOffset(EarliestTimestamp, -1, ReadUncommitted); got != 25 || err != nil {
			t.Errorf("new leader: earliest offset is %d, %v", got, err)
		}
		if got := c.on(1, topic).State().Start; got != 25 {
			t.Errorf("after a crash: log start is %d, want 25", got)
		}
	})
}

// A follower can become the leader while it waits for the disk to move its log start.
func TestMovingFollowerStartDoesNotLockPartition(t *testing.T) {
	m, p, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: []int32{1, 2}}, "durability.sync", "os")
	imgs.replay(t, metadata.PartitionChangeRecord{TopicID: metadata.UUID{1}, Leader: new(int32(2))})
	m.OnImage(nil, imgs.Current())
	pos, ok := p.inSync.follower.position(2)
	if !ok {
		t.Fatal("the partition is not following")
	}
	elected := make(chan struct{})
	m.cfg.FS.(*faultFS).renaming = func(to string) {
		if filepath.Base(to) != "log-checkpoint" {
			return
		}
		go func() {
			defer close(elected)
			imgs.replay(t, metadata.PartitionChangeRecord{TopicID: metadata.UUID{1}, Leader: new(int32(1))})
			m.OnImage(nil, imgs.Current())
		}()
		select {
		case <-elected:
		case <-time.After(time.Minute):
			t.Error("the partition is locked")
		}
	}
	b := record.Batch(batchOf("deleted", "stays"))
	b.SetLeaderEpoch(1)
	resp := kmsg.NewFetchResponseTopicPartition()
	resp.RecordBatches, resp.HighWatermark, resp.LogStartOffset = b, 2, 1
	if err := p.inSync.follower.follow(pos, &resp); err != nil {
		t.Fatal(err)
	}
	<-elected
	if s := p.State(); !s.Leader || s.Start != 1 || s.End != 2 {
		t.Errorf("got %+v", s)
	}
}

func keyed(key, value string) []byte {
	b := record.NewBuilder()
	b.Add(1_000, []byte(key), []byte(value))
	return b.Bytes()
}

// mustAppendLocal appends without waiting for an acknowledgement.
func (c *cluster) mustAppendLocal(p *Partition, batch []byte) {
	c.t.Helper()
	if _, err := p.Append(batch, AcksLeader, AppendOptions{}); err != nil {
		c.t.Fatalf("append: %v", err)
	}
}

func numbers(from, to int) (out []string) {
	for i := from; i < to; i++ {
		out = append(out, strconv.Itoa(i))
	}
	return out
}

func TestDeleteRecordsRefuses(t *testing.T) {
	for _, tt := range []struct {
		name    string
		policy  string
		offset  int64
		want    int64
		wantErr protocol.ErrorCode
	}{
		{name: "all that is committed", policy: "delete", offset: HighWatermarkOffset, want: 2},
		{name: "some", policy: "delete", offset: 1, want: 1},
		{name: "nothing", policy: "delete", offset: 0, want: 0},
		{name: "above the high watermark", policy: "delete", offset: 3, wantErr: protocol.OffsetOutOfRange},
		{name: "negative", policy: "delete", offset: -2, wantErr: protocol.OffsetOutOfRange},
		{name: "only compacted", policy: "compact", offset: 1, wantErr: protocol.PolicyViolation},
		{name: "compacted and deleted", policy: "compact,delete", offset: 1, want: 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := testCluster(t, 2, func(cfg *Config) { cfg.ReplicaLagTimeMax = time.Hour })
			topic := c.topic("orders", 1, []int32{1, 2}, "cleanup.policy", tt.policy)
			p := c.on(1, topic)
			for range 2 {
				a, err := p.Append(keyed("k", "v"), AcksAll, AppendOptions{})
				if err != nil {
					t.Fatal(err)
				}
				c.awaitMark(1, topic, a.End)
			}
			c.isolate(2, true)
			c.mustAppendLocal(p, keyed("k", "not committed"))
			got, err := p.DeleteRecords(t.Context(), tt.offset)
			wantCode(t, err, tt.wantErr)
			if err == nil && (got != tt.want || p.State().Start != tt.want) {
				t.Errorf("got %d, the log starts at %d; want %d", got, p.State().Start, tt.want)
			}
			if err != nil && p.State().Start != 0 {
				t.Errorf("refused, but the log starts at %d", p.State().Start)
			}
			if err != nil || tt.want == 0 {
				return
			}
			// Broker 2 is cut off, so the wait times out.
			ctx, cancel := contextWithin(50 * time.Millisecond)
			defer cancel()
			low, err := p.AwaitLowWatermark(ctx, got)
			wantCode(t, err, protocol.RequestTimedOut)
			if low != 0 {
				t.Errorf("low watermark is %d while a live broker starts at 0", low)
			}
			c.fence(2)
			ctx, cancel = contextWithin(60 * time.Second)
			defer cancel()
			if low, err := p.AwaitLowWatermark(ctx, got); err != nil || low != got {
				t.Errorf("without the dead broker: low watermark %d, %v", low, err)
			}
			_, err = c.on(2, topic).DeleteRecords(t.Context(), 1)
			wantCode(t, err, protocol.NotLeaderOrFollower)
		})
	}
}

// Below min.insync.replicas, a replica that is down can still be elected, and would bring the records back.
func TestDeletionAwaitsAnElectableReplica(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		p.write(batchOf("a"))
		p.followersAt(1)
		p.publish(
			metadata.BrokerChangeRecord{ID: 2, Epoch: 2, Fenced: new(true)},
			metadata.PartitionChangeRecord{TopicID: p.key.topic, ISR: []int32{1}, ELR: &metadata.Eligible{Replicas: []int32{2}}},
		)
		_, err := p.DeleteRecords(t.Context(), 1)
		p.must(err)
		await := func() error {
			ctx, cancel := contextWithin(time.Second)
			defer cancel()
			_, err := p.AwaitLowWatermark(ctx, 1)
			return err
		}
		wantCode(t, await(), protocol.RequestTimedOut)
		p.wantOffsets(1, 1, 1) // the leader frees its own disk meanwhile

		p.publish(metadata.BrokerChangeRecord{ID: 2, Epoch: 2, Fenced: new(false)})
		returned := replicaAt(2, 1)
		returned.LogStart = 1
		p.m.Fetch(t.Context(), FetchPlan{MaxBytes: 1 << 20, Replica: true, ReplicaID: 2, Parts: []FetchPart{{p.key.topic, 0, returned}}})
		p.must(await())
	}, "min.insync.replicas", "2")
}
