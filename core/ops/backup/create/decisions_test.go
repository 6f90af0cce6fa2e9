package create

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/record"
)

func TestTake(t *testing.T) {
	for name, tt := range map[string]struct {
		answer   []record.Batch // for a copy from offset 10 up to 14
		strict   bool           // compacted, and after the cut
		want     string
		position int64
		err      error
	}{
		"a batch before the position": {[]record.Batch{batchOf(9, "a"), batchOf(10, "b")}, true, "b", 11, nil},
		"a hole after the goal":       {[]record.Batch{batchOf(10, "abcd"), batchOf(15, "e")}, true, "abcd", 14, nil},
		"a hole up to the goal":       {[]record.Batch{batchOf(14, "a")}, false, "", 14, nil},
		"a placeholder":               {[]record.Batch{record.NewPlaceholder(10, 8, 0)}, false, "", 14, nil},
		"a removed batch":             {[]record.Batch{batchOf(10, "a"), batchOf(12, "b")}, true, "a", 11, errCompacted},
		"a removed record":            {[]record.Batch{record.NewPlaceholder(10, 0, 0), batchOf(11, "a")}, true, "", 10, errCompacted},
	} {
		f := &fetcher{position: 10, partitionCopy: &partitionCopy{partition: &partition{compacted: tt.strict}, afterCut: tt.strict, goal: goal{end: 14}}}
		got := lettersOf(t, f.take(&source.Fetched{RecordBatches: slices.Concat(tt.answer...), LastStableOffset: 100}, func() (compaction, error) { return compaction{}, nil }))
		if got != tt.want || f.position != tt.position || !errors.Is(f.err, tt.err) {
			t.Errorf("%s: took %q up to offset %d, with the error %v", name, got, f.position, f.err)
		}
	}
}

func TestHoleMayHideATombstone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, tt := range map[string]struct {
			position int64
			behind   time.Duration
			want     error
		}{
			"tombstones still exist":      {1, time.Hour, nil},
			"tombstones may have expired": {1, time.Hour + 1, errMissedTombstone},
			"no key has been copied":      {0, time.Hour + 1, nil},
		} {
			f := &fetcher{position: tt.position, partitionCopy: &partitionCopy{partition: &partition{compacted: true, tombstoneLife: time.Hour, current: true}}}
			f.history.CaughtUp = time.Now().Add(-tt.behind)
			if got := f.checkHole(compaction{}); !errors.Is(got, tt.want) {
				t.Errorf("%s: got %v, want %v", name, got, tt.want)
			}
		}
	})
}

func TestDiscardIfUnusable(t *testing.T) {
	fault := &repository.Fault{Object: "chunk", Kind: repository.ErrMissing}
	for name, tt := range map[string]struct {
		err                        error
		recopied, discarded, final bool
		faults                     int
	}{
		"an unreachable store":      {err: io.EOF},
		"a missing chunk":           {err: fault, discarded: true, faults: 1},
		"a missed tombstone":        {err: errMissedTombstone, discarded: true},
		"a second missed tombstone": {err: errMissedTombstone, recopied: true, final: true},
	} {
		c := &partitionCopy{run: &run{draft: &draft{}}, partition: &partition{recopied: tt.recopied}}
		c.saved.End = 5
		err := c.discardIfUnusable(tt.err)
		if err == nil || clusterclient.IsFinal(err) != tt.final || (c.saved.End == 0) != tt.discarded || len(c.draft.faults) != tt.faults {
			t.Errorf("%s: got %v, the end %d, and the faults %q", name, err, c.saved.End, c.draft.faults)
		}
	}
}

func TestGapOfANewPartition(t *testing.T) {
	for name, tt := range map[string]struct {
		topic                   string
		complete, restored, gap bool
	}{
		"after a complete point":    {topic: "orders", complete: true, gap: true},
		"after an incomplete point": {topic: "orders"},
		"a restored topic":          {topic: "orders", complete: true, restored: true},
		"a repartition topic":       {topic: "app-repartition", complete: true},
	} {
		topic := &repository.Topic{Name: tt.topic, Partitions: make([]repository.Partition, 1)}
		d := &draft{base: &repository.Point{Complete: tt.complete, Topics: []*repository.Topic{topic}}}
		p := d.newPartition(topic, ordersID, 1, tt.restored)
		p.saved.Start = 5
		d.topics = []*draftTopic{{Topic: *topic, partitions: []*partition{p}}}
		if got := d.point().Gaps; (len(got) > 0) != tt.gap {
			t.Errorf("%s: got the gaps %v", name, got)
		}
	}
}

func TestChunkLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, tt := range map[string]struct {
			size, blocks int
			age          time.Duration
			full         bool
		}{
			"below all limits": {chunkBytes - 1, chunkBlocks - 1, chunkTime - 1, false},
			"bytes":            {chunkBytes, 1, 0, true},
			"blocks":           {1, chunkBlocks, 0, true},
			"time":             {1, 1, chunkTime, true},
			"old, but empty":   {0, 1, chunkTime, false},
		} {
			if f := (fetcher{size: tt.size, blocks: tt.blocks, began: time.Now().Add(-tt.age)}); f.isFull() != tt.full {
				t.Errorf("%s: isFull is %t", name, !tt.full)
			}
		}
	})
}

func TestFetchSize(t *testing.T) {
	for name, tt := range map[string]struct {
		rate     int64
		afterCut bool
		want     int32
	}{
		"no throttle":     {0, false, fetchBytes},
		"a throttle":      {repository.Workers * 100_000, false, 100_000},
		"a tiny throttle": {1, false, minFetchBytes},
		"after the cut":   {1, true, fetchBytes},
	} {
		r := &run{cluster: &clusterclient.Cluster{Meter: &clusterclient.Meter{BytesPerSecond: tt.rate}}}
		if got := (&fetcher{partitionCopy: &partitionCopy{run: r, afterCut: tt.afterCut}}).maxBytes(); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}

func TestReadOrder(t *testing.T) {
	withCluster(t, "compacted topics first, and schemas last", func(t *testing.T, c *fakeCluster) {
		c.set("cleanup.policy", "compact")
		moment := &cut{state: clusterclient.State{Image: c.img}}
		for _, name := range []string{"_schemas", "plain", "orders"} {
			moment.partitions = append(moment.partitions, source.Partition{Topic: name})
		}
		if got := fmt.Sprint(moment.readOrder()); got != "[[orders-0] [plain-0] [_schemas-0]]" {
			t.Errorf("got %s", got)
		}
	})
}

func TestDescribe(t *testing.T) {
	withCluster(t, "a topic that is moving", func(t *testing.T, c *fakeCluster) {
		c.set("retention.ms", "5")
		got := describe(clusterclient.State{Image: c.img}, &metadata.Topic{Name: "orders", Partitions: []*metadata.Partition{{Replicas: []int32{1, 2, 3}, Removing: []int32{1}}}})
		if got.Replicas != 2 || got.Settings["retention.ms"] != "5" || got.Inherited["retention.ms"] != "" || got.Inherited["retention.bytes"] != "-1" {
			t.Errorf("got %+v", got)
		}
	})
}

func TestPointHasNoProvisionalValues(t *testing.T) {
	withCluster(t, "a founder is missing", func(t *testing.T, c *fakeCluster) {
		c.apply(metadata.FileRecord(1, metadata.UUID{}, metadata.Static{"log.retention.hours": "1"}))
		c.backUp()
		got := c.newestPoint().Topics[0].Inherited
		if got["retention.ms"] != "3600000" || got["min.compaction.lag.ms"] != "0" || got["delete.retention.ms"] != "86400000" {
			t.Errorf("got %v, want the values of the config file", got)
		}
	})
}

func TestPointNotesClocksThatDisagree(t *testing.T) {
	now := time.Now().UTC()
	for lead, want := range map[time.Duration]time.Time{time.Second: {}, 365 * 24 * time.Hour: now} {
		state := clusterclient.State{Image: metadata.Empty(), Time: now.Add(lead), Reached: now}
		if got := newDraft(state, Options{}).point().Reached; !got.Equal(want) {
			t.Errorf("with a clock %v ahead, got %v, want %v", lead, got, want)
		}
	}
}
