package replica

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// A follower discards committed records only if the topic's settings allow them to be lost.
func TestLeaderLacksCommittedRecords(t *testing.T) {
	pageCache := []string{"durability.sync", "os"}
	tests := []struct {
		name      string
		configs   []string
		offsets   []int64 // offsets of the follower's records, all committed
		start     int64   // the follower's log start
		leaderEnd int64   // the leader's log begins at 0
		refused   bool
		recopied  bool // copied from scratch after leaving the ISR

		wantStart, wantEnd int64 // wantEnd is also the expected high watermark
	}{
		{name: "synced before they are acknowledged", offsets: []int64{0, 1, 2}, leaderEnd: 1, refused: true, wantEnd: 3},
		{name: "os", configs: pageCache, offsets: []int64{0, 1, 2}, leaderEnd: 1, wantEnd: 1},
		{name: "interval", configs: []string{"durability.sync", "interval"}, offsets: []int64{0, 1, 2}, leaderEnd: 1, wantEnd: 1},
		{name: "unclean elections", configs: []string{"unclean.leader.election.enable", "true"}, offsets: []int64{0, 1, 2}, leaderEnd: 1, wantEnd: 1},
		{name: "the follower has deleted the leader's records", configs: pageCache, offsets: []int64{0, 1, 2}, start: 2, leaderEnd: 1, recopied: true},
		{name: "everything was deleted here", configs: pageCache, offsets: []int64{0, 1, 2}, start: 3, leaderEnd: 1},
		{name: "everything was deleted here, and synced", offsets: []int64{0, 1, 2}, start: 3, leaderEnd: 1},
		{name: "compacted in favor of the lost records", configs: pageCache, offsets: []int64{1, 2}, leaderEnd: 2, recopied: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			m, p, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: []int32{1, 2}}, tt.configs...)
			imgs.replay(t, metadata.PartitionChangeRecord{TopicID: p.key.topic, Leader: new(int32(2))})
			m.OnImage(nil, imgs.Current())
			follow := func(resp kmsg.FetchResponseTopicPartition) error {
				pos, ok := p.inSync.follower.position(2)
				if !ok {
					t.Fatal("the partition is not following")
				}
				return p.inSync.follower.follow(pos, &resp)
			}
			copied := kmsg.NewFetchResponseTopicPartition()
			copied.HighWatermark = 3
			for _, offset := range tt.offsets {
				b := record.Batch(batchOf("a"))
				b.SetBaseOffset(offset)
				b.SetLeaderEpoch(1)
				copied.RecordBatches = append(copied.RecordBatches, b...)
			}
			if err := follow(copied); err != nil {
				t.Fatal(err)
			}
			p.chores.Sync(t.Context())
			p.inSync.follower.catchUpHighWatermark()
			deleted := kmsg.NewFetchResponseTopicPartition()
			deleted.HighWatermark, deleted.LogStartOffset = 3, tt.start
			if err := errors.Join(follow(deleted), m.checkpoints.write()); err != nil {
				t.Fatal(err)
			}

			lost := kmsg.NewFetchResponseTopicPartition()
			lost.LogStartOffset = 0 // the default means unknown
			if p.log.Start() == p.log.End() {
				lost.ErrorCode = int16(protocol.OffsetOutOfRange)
			} else {
				lost.DivergingEpoch.Epoch, lost.DivergingEpoch.EndOffset = 1, tt.leaderEnd
			}
			if tt.recopied {
				if err := follow(lost); !errors.Is(err, errDiverged) || p.State().HighWatermark != 3 {
					t.Errorf("in the ISR: %v, %+v", err, p.State())
				}
				imgs.replay(t, metadata.PartitionChangeRecord{TopicID: p.key.topic, ISR: []int32{2}})
				m.OnImage(nil, imgs.Current())
			}
			err := follow(lost)
			if errors.Is(err, errDiverged) != tt.refused || err != nil && !strings.Contains(err.Error(), p.dir) {
				t.Errorf("got error %v, want refused = %v", err, tt.refused)
			}
			s := p.State()
			if s.Start != tt.wantStart || s.End != tt.wantEnd || s.HighWatermark != tt.wantEnd {
				t.Errorf("the follower has [%d, %d) and high watermark %d, want [%d, %d)", s.Start, s.End, s.HighWatermark, tt.wantStart, tt.wantEnd)
			}
			marks, err := partitiondirs.ReadCheckpoint(m.cfg.fs(), m.cfg.DataDir)
			if got := marks[p.dirKey()]; err != nil || !tt.refused && got > tt.leaderEnd {
				t.Errorf("the high watermark on disk is %d, the leader's log ends at %d: %v", got, tt.leaderEnd, err)
			}
		})
	}
}

// A crash can leave an empty log at the leader's end offset. Such a follower must copy the log before
// it joins the ISR. An ISR member is exempt, because it deleted the records legitimately.
func TestEmptyFollowerBeginsAtTheStart(t *testing.T) {
	for _, tt := range []struct {
		name string
		isr  []int32
		want protocol.ErrorCode
	}{{"out of the ISR", []int32{1}, protocol.OffsetOutOfRange}, {"in the ISR", []int32{1, 2}, protocol.None}} {
		t.Run(tt.name, func(t *testing.T) {
			_, p, _ := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: tt.isr})
			last, err := produce(p, AcksLeader, "a")
			if err != nil {
				t.Fatal(err)
			}
			r := fetchOf(2, 2, last.End, -1)
			r.LogStart = last.End
			res, err := p.Read(r)
			wantCode(t, err, tt.want)
			if res.LogStart != 0 {
				t.Errorf("the leader's log starts at %d", res.LogStart)
			}
			p.inSync.leader.reviewISR(time.Now())
			if p.inSync.leader.followers.Proposed() != nil {
				t.Errorf("ISR %v is proposed", p.inSync.leader.followers.Proposed())
			}
		})
	}
}

// The leader restarts with fewer records than its follower, and leads again.
func TestPowerCutOfALeaderThatTrustsThePageCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 2, func(cfg *Config) { cfg.ReplicaLagTimeMax = time.Hour })
		topic := c.topic("orders", 1, []int32{1, 2}, "durability.sync", "os")
		synctest.Wait() // a new leader syncs in the background, which would otherwise save the lost records
		c.mustProduce(c.on(1, topic), AcksAll, "a")
		c.on(1, topic).chores.Sync(t.Context())
		c.awaitMark(2, topic, c.mustProduce(c.on(1, topic), AcksAll, "lost", "lost too").End)
		c.crash(1)
		c.start(1)
		c.elect(topic, metadata.NoLeader)
		c.elect(topic, 1)
		last := c.mustProduce(c.on(1, topic), AcksAll, "b")
		for id := range c.nodes {
			c.awaitMark(id, topic, last.End)
			if got, want := valuesOf(t, c.on(id, topic), last.End), []string{"a", "b"}; !slices.Equal(got, want) {
				t.Errorf("broker %d has %q, want %q", id, got, want)
			}
		}
	})
}

// After an operator forces an unclean election, the former leader discards the lost records, even
// though the topic does not enable unclean elections.
func TestFollowerAfterAnUncleanElection(t *testing.T) {
	c := testCluster(t, 2, func(cfg *Config) { cfg.ReplicaLagTimeMax = time.Hour })
	topic := c.topic("orders", 1, []int32{1, 2})
	c.mustProduce(c.on(1, topic), AcksAll, "both")
	c.isolate(2, true)
	c.commit(metadata.PartitionChangeRecord{TopicID: topic, ISR: []int32{1}})
	c.mustProduce(c.on(1, topic), AcksAll, "lost", "lost too")
	c.isolate(1, true)
	c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: new(int32(2)), ISR: []int32{2}, Unclean: true})
	c.mustProduce(c.on(2, topic), AcksAll, "new")
	c.isolate(1, false)
	c.isolate(2, false)
	c.awaitISR(topic, 1, 2)
	if got := valuesOf(t, c.on(1, topic), 2); !slices.Equal(got, []string{"both", "new"}) {
		t.Errorf("the former leader has %q", got)
	}
}

func TestFollowerTruncatesToItsStart(t *testing.T) {
	for _, mark := range []int64{0, 2} {
		asFollower(t, func(t *testing.T, p fixture) {
			p.must(p.receive(p.response(2, mark)))
			p.must(p.receive(p.divergence(0)))
			p.wantOffsets(0, 0, 0)
		}, "durability.sync", "os")
	}
}

func TestTruncationIsLogged(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		var out strings.Builder
		p.logger = slog.New(slog.NewTextHandler(&out, nil))
		p.must(p.receive(p.response(2, 0)))
		p.must(p.receive(p.divergence(0)))
		if want := `msg="truncating to the leader's log" to=0 end=2`; !strings.Contains(out.String(), want) {
			t.Errorf("logged %q, want %q", out.String(), want)
		}
	})
}

func TestTruncationInsideABatchLowersTheHighWatermark(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		p.write(batchOf("a"), batchOf("b", "c"))
		resp := p.divergence(2)
		p.setISR(1, 2)
		p.elect(2)
		p.must(p.receive(resp))
		p.wantOffsets(0, 1, 1)
	}, "durability.sync", "os")
}

func TestRecordsCommittedAfterAnUncleanElectionAreKept(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic, Leader: new(int32(2)), ISR: []int32{2}, Unclean: true})
		p.must(p.receive(p.response(2, 2)))
		if err := p.receive(p.divergence(1)); !errors.Is(err, errDiverged) {
			t.Errorf("got %v, want %v", err, errDiverged)
		}
		p.wantOffsets(0, 2, 2)
	})
}

func TestFollowerStartsOverOnlyBehindTheLeadersStart(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		p.must(p.receive(p.response(2, 2)))
		resp := p.response(0, 0)
		resp.ErrorCode, resp.LogStartOffset = int16(protocol.OffsetOutOfRange), 2
		if err := p.receive(resp); !errors.Is(err, errDiverged) {
			t.Errorf("got %v, want %v", err, errDiverged)
		}
		p.wantOffsets(0, 2, 2)
		resp.LogStartOffset = 3
		p.must(p.receive(resp))
		p.wantOffsets(3, 3, 3)
	})
}
