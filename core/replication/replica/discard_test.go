package replica

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/quarantine"
)

// The log has the offsets 0 to 4, of which 0 to 2 are committed.
func TestDiscarderLosesNoCommittedRecord(t *testing.T) {
	const doubt = "in doubt"
	for name, tt := range map[string]struct {
		discard          discard
		refused          bool
		aside            []int64
		start, mark, end int64
	}{
		"an uncommitted tail":        {discard: discard{from: 3}, mark: 3, end: 3},
		"a tail in doubt":            {discard: discard{from: 4, doubt: doubt}, aside: []int64{4}, mark: 3, end: 4},
		"a committed record":         {discard: discard{from: 2}, refused: true},
		"a committed one in doubt":   {discard: discard{from: 2, doubt: doubt}, aside: []int64{2, 3, 4}, mark: 2, end: 2},
		"kept elsewhere":             {discard: discard{from: 1, copiedBefore: 3}, mark: 1, end: 1},
		"only partly kept elsewhere": {discard: discard{from: 1, copiedBefore: 2}, refused: true},
		"the rest in doubt":          {discard: discard{from: 1, copiedBefore: 2, doubt: doubt}, aside: []int64{2, 3, 4}, mark: 1, end: 1},
		"earlier ones in doubt":      {discard: discard{from: 4, doubt: doubt, keepEarlier: true}, aside: []int64{0, 1, 2, 3, 4}, mark: 3, end: 4},
		"all without a reason":       {discard: discard{from: 5, restart: &restart{at: 9}}, refused: true},
		"all deleted":                {discard: discard{restart: &restart{at: 9}, deletedBefore: 9}, start: 9, mark: 9, end: 9},
		"only some deleted":          {discard: discard{restart: &restart{at: 9}, deletedBefore: 2}, refused: true},
		"all in doubt":               {discard: discard{restart: &restart{at: 1}, doubt: doubt}, aside: []int64{0, 1, 2, 3, 4}, start: 1, mark: 1, end: 1},
	} {
		t.Run(name, func(t *testing.T) {
			asFollower(t, func(t *testing.T, p fixture) {
				p.must(p.receive(p.response(5, 3)))
				p.must(p.m.checkpoints.write())
				err := p.discarder.withAside(func() error {
					p.mu.Lock()
					defer p.mu.Unlock()
					return p.discarder.remove(tt.discard)
				}, func() {})
				if got := offsetsAside(t, p.m, 1); !slices.Equal(got, tt.aside) {
					t.Errorf("aside: got %v, want %v", got, tt.aside)
				}
				if tt.refused {
					if !errors.Is(err, errCommitted) {
						t.Errorf("got %v, want %v", err, errCommitted)
					}
					p.wantOffsets(0, 3, 5)
					return
				}
				p.must(err)
				p.wantOffsets(tt.start, tt.mark, tt.end)
				marks, err := partitiondirs.ReadCheckpoint(p.m.cfg.fs(), p.m.cfg.DataDir)
				if got := marks[p.dirKey()]; err != nil || got > tt.mark {
					t.Errorf("the high watermark on disk is %d, want at most %d: %v", got, tt.mark, err)
				}
			}, "durability.sync", "os")
		})
	}
}

// The follower shares offset 0 with its leader, and has led alone twice since: it wrote offsets 1 to 4 in one epoch, and 5 to 8 in
// a later one. The leader led between and after those, so its first answer only reveals that the logs differ from offset 5 on.
func TestTruncationInTwoStepsSetsEverythingAside(t *testing.T) {
	const roomy = 100
	for name, tt := range map[string]struct {
		room      int
		compacted bool
	}{
		"with room":                    {room: roomy},
		"without room":                 {},
		"room for a segment's rest":    {room: 1},
		"compacted":                    {room: roomy, compacted: true},
		"compacted, and without room":  {compacted: true},
		"compacted, with a small room": {room: 1, compacted: true},
	} {
		for _, staleMark := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/stale high watermark %t", name, staleMark), func(t *testing.T) {
				asFollower(t, func(t *testing.T, p fixture) {
					copyInNextEpoch := func(n int64, skip int) (epoch int32) {
						p.elect(metadata.NoLeader, 2)
						resp := p.response(n, p.log.End()+n)
						resp.RecordBatches = resp.RecordBatches[skip*len(batchOf("a")):]
						if staleMark {
							resp.HighWatermark = 0
						}
						p.must(p.receive(resp))
						return p.State().LeaderEpoch
					}
					shared := copyInNextEpoch(1, 0)
					wantFirst, removed := []int64{1, 2, 3, 4}, 0
					if tt.compacted {
						removed = 1
					}
					first := copyInNextEpoch(4, removed)
					second := copyInNextEpoch(4, 0)
					p.elect(metadata.NoLeader)
					p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic, Leader: new(int32(2)), ISR: []int32{2}, Unclean: true})
					p.m.aside = quarantine.New(withRoomFor{p.m.cfg.fs(), tt.room}, p.m.cfg.DataDir, slog.New(slog.DiscardHandler))

					for last := p.lastEpoch(); last > shared; last = p.lastEpoch() {
						resp := p.divergence(1)
						resp.DivergingEpoch.Epoch = shared
						if last == second {
							resp.DivergingEpoch.Epoch, resp.DivergingEpoch.EndOffset = first+1, 7
						}
						p.must(p.receive(resp))
					}
					p.must(p.receive(p.response(9, 0))) // the leader's records must not reach a linked file

					if got := offsetsAside(t, p.m, first); !slices.Equal(got, wantFirst[removed:]) {
						t.Errorf("aside of the first epoch: got %v, want %v", got, wantFirst[removed:])
					}
					if got, want := offsetsAside(t, p.m, second), []int64{5, 6, 7, 8}; !slices.Equal(got, want) {
						t.Errorf("aside of the second epoch: got %v, want %v", got, want)
					}
				}, "durability.sync", "os", "retention.ms", "-1", "segment.bytes", fmt.Sprint(3*len(batchOf("a"))))
			})
		}
	}
}

// Two replicas lead alone in turn. The first then returns without room for a copy, and its whole log is one segment.
func TestThreeUncleanElectionsLoseNoRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 2, func(cfg *Config) { cfg.ReplicaLagTimeMax = time.Hour })
		topic := c.topic("orders", 1, []int32{1, 2}, "retention.ms", "-1")
		c.mustProduce(c.on(1, topic), AcksAll, "both")
		c.isolate(1, true)
		c.isolate(2, true)
		written := map[int32][]int64{} // by broker 1, for each leader epoch
		for _, turn := range []struct{ leader, records int32 }{{1, 2}, {2, 3}, {1, 4}, {2, 2}} {
			c.elect(topic, metadata.NoLeader)
			c.commit(metadata.PartitionChangeRecord{TopicID: topic, Leader: &turn.leader, ISR: []int32{turn.leader}, Unclean: true})
			for range turn.records {
				a := c.mustProduce(c.on(turn.leader, topic), AcksAll, fmt.Sprint("by ", turn.leader))
				if turn.leader == 1 {
					written[a.LeaderEpoch] = append(written[a.LeaderEpoch], a.First)
				}
			}
		}
		synctest.Wait()
		m := c.nodes[1].manager()
		m.aside = quarantine.New(withRoomFor{m.cfg.fs(), 0}, m.cfg.DataDir, slog.New(slog.DiscardHandler))
		c.isolate(1, false)
		c.isolate(2, false)
		c.awaitISR(topic, 1, 2)
		for epoch, want := range written {
			if got := offsetsAside(t, m, epoch); !slices.Equal(got, want) {
				t.Errorf("aside of leader epoch %d: got %v, want %v", epoch, got, want)
			}
		}
	})
}
