package controller

import (
	"log/slog"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

func TestMovesOfATier(t *testing.T) {
	key := metadata.TierKey{Topic: metadata.UUID{1}}
	pointer := func(version, start, end int64, chunk string) metadata.Tier {
		return metadata.Tier{Era: 1, Version: version, Start: start, End: end, Chunk: metadata.TierChunk{Name: chunk}}
	}
	for _, tt := range []struct {
		name          string
		broker, epoch int32
		base          int64
		to            metadata.Tier
		start, end    int64
	}{
		{"an upload", 1, 3, 5, pointer(6, 10, 30, "b"), 10, 30},
		{"an upload that began before a deletion", 1, 3, 5, pointer(6, 0, 30, "b"), 10, 30},
		{"a deletion", 1, 3, 5, pointer(5, 15, 20, "a"), 15, 20},
		{"a deletion beyond the chunks", 1, 3, 5, pointer(6, 25, 25, ""), 25, 25},
		{"another broker", 2, 3, 5, pointer(6, 10, 30, "b"), 10, 20},
		{"an earlier leader epoch", 1, 2, 5, pointer(6, 10, 30, "b"), 10, 20},
		{"an earlier version", 1, 3, 4, pointer(6, 10, 30, "b"), 10, 20},
		{"a new chunk without a new version", 1, 3, 5, pointer(5, 10, 30, "b"), 10, 20},
		{"a lower end", 1, 3, 5, pointer(6, 10, 15, "b"), 10, 20},
		{"offsets without a chunk", 1, 3, 5, pointer(6, 10, 30, ""), 10, 20},
		{"off without remote.log.delete.on.disable", 1, 3, 5, metadata.Tier{Version: 6, Off: true, Start: 20, End: 20}, 10, 20},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := &draft{delta: metadata.NewDelta(metadata.Empty()), log: slog.New(slog.DiscardHandler)}
			if err := d.delta.ReplayAll([]metadata.Record{
				metadata.FeatureLevelRecord{Level: metadata.LowestServedLevel},
				metadata.TopicRecord{Name: "t", ID: key.Topic},
				metadata.PartitionRecord{TopicID: key.Topic, Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1, LeaderEpoch: 3},
				metadata.TierEraRecord{Era: 1},
				metadata.TierRecord{TierKey: key, Tier: pointer(5, 10, 20, "a")},
			}); err != nil {
				t.Fatal(err)
			}
			err := tierDecider{d}.move(tt.broker, metadata.TierMove{TierKey: key, LeaderEpoch: tt.epoch, Base: tt.base, To: tt.to})
			if got := d.delta.Tier(key.Topic, 0); err != nil || got.Start != tt.start || got.End != tt.end {
				t.Errorf("got %+v, %v; want the offsets %d to %d", got, err, tt.start, tt.end)
			}
		})
	}
}

func TestReplacingTheEra(t *testing.T) {
	for name, tt := range map[string]struct {
		era      int64
		replaced bool
	}{
		"a copy":           {9, true},
		"a second request": {8, false},
	} {
		key, d := metadata.TierKey{Topic: metadata.UUID{1}}, &draft{delta: metadata.NewDelta(metadata.Empty()), log: slog.New(slog.DiscardHandler)}
		must.NoError(t, d.delta.ReplayAll([]metadata.Record{
			metadata.FeatureLevelRecord{Level: metadata.LowestServedLevel},
			metadata.TopicRecord{Name: "t", ID: key.Topic},
			metadata.PartitionRecord{TopicID: key.Topic, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1},
			metadata.TierEraRecord{Era: 9},
			metadata.TierRecord{TierKey: key, Era: 9},
		}))
		must.NoError(t, tierDecider{d}.replaceEra(tt.era))
		if era := d.delta.TierEra(); metadata.TierEraDescends(era, 9) != tt.replaced || d.delta.Tier(key.Topic, 0).Era != era {
			t.Errorf("%s: got era %d, and %+v", name, era, d.delta.Tier(key.Topic, 0))
		}
	}
}
