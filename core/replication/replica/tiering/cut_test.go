package tiering

import (
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// Both partitions get a batch each second, as in rig.write. The first one uploads ".aaAbaAB", but not what follows.
func TestRestoreOnEmptyDisksKeepsTransactionsWhole(t *testing.T) {
	const first = ".aaAbaAB"
	for name, tt := range map[string]struct {
		second string // what the other partition has uploaded
		later  string // what the first one has not
		quiet  time.Duration
		want   string
	}{
		"both are uploaded as far":         {first, ".", 0, "...m..mm"},
		"the other lacks two transactions": {".aaA", ".", 0, "...mxxmm"},
		"the other ends inside the first":  {".a", ".", 0, ".xxmxxmm"},
		"the other ends inside the last":   {".aaAbaA", ".", 0, "...mx.mm"},
		"the other lacks a late marker":    {".aaAba.B", ".", 0, "...m.xmm"},
		"the other has no upload":          {"", ".", 0, ".xxmxxmm"},
		"the other has long been idle":     {"", ".", time.Hour, "...m..mm"},
		"its uploads have long stalled":    {".aaAb", ".", time.Hour, "...mx.mm"},
		"the broker has uploaded all":      {"", "", 0, "...m..mm"},
	} {
		run(t, name, func(r *rig) {
			other := metadata.TierKey{Topic: testKey.Topic, Partition: 1}
			r.commit(metadata.PartitionRecord{TopicID: other.Topic, Partition: 1, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1},
				metadata.TierRecord{TierKey: other, Era: firstEra, Version: 1})
			r.putBatches(other, timedBatches(tt.second))
			for _, b := range timedBatches(first) {
				_, err := r.log.AppendAsLeader(0, b, log.AppendOptions{})
				must.NoError(r.t, err)
			}
			r.policy.LocalRetentionMillis = 1 // the last segment is uploaded after a minute
			r.settle()
			r.settle()
			time.Sleep(tt.quiet)
			r.write(tt.later)
			r.service.shared.ownership.horizon.samples = nil // as after a restart
			r.service.shared.ownership.step(r.t.Context())
			r.emptyLog()
			r.restore(r.Current())
			r.want(tt.want)
		})
	}
}

func TestHorizonWaitsForTheUpload(t *testing.T) {
	run(t, "one record", func(r *rig) {
		h := &r.service.shared.ownership.horizon
		want := func(lag time.Duration) {
			r.t.Helper()
			if got := time.Since(h.advance()); got != lag {
				r.t.Fatalf("the horizon lies %v back, want %v", got, lag)
			}
		}
		want(0)
		r.write(".")
		time.Sleep(30 * time.Minute)
		want(30 * time.Minute)
		time.Sleep(time.Hour)
		want(h.limit)
		r.sweep()
		want(0)
	})
}

func timedBatches(text string) (all []record.Batch) {
	sequences := map[rune]int32{}
	for i, c := range text {
		at := time.Now().Add(time.Duration(i) * time.Second).UnixMilli()
		b := batchFor(c, sequences, 1, at) // the times of records do not matter
		b.SetBaseOffset(int64(i))
		all = append(all, b)
	}
	return all
}

// putBatches stores a partition's only chunk, with a block for each batch.
func (r *rig) putBatches(key metadata.TierKey, batches []record.Batch) {
	if len(batches) == 0 {
		return
	}
	p, state := partition{shared: r.service.shared, folder: remotelog.Folder(key.Topic, key.Partition)}, producer.NewState(producer.Limits{Max: 10, Expiry: never})
	for _, b := range batches {
		_, _, err := state.Apply(b, time.Now())
		must.NoError(r.t, err)
	}
	t := p.newTrailer(remotelog.Name{End: int64(len(batches)), Version: 2, Era: firstEra, Random: 1}, 0, 0)
	t.Producers = state.Snapshot()
	must.NoError(r.t, remotelog.Upload(r.t.Context(), r.store, t, func(from int64) ([]byte, error) {
		if from == t.End {
			return nil, nil
		}
		return batches[from], nil
	}))
}
