package replica

import (
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/record"
)

// A read of a compacted log skips empty batches and markers. It must not list an aborted transaction
// whose marker it skipped, or the consumer would discard the producer's later records.
func TestConsumersOfCompactedLogs(t *testing.T) {
	c := testCluster(t, 1, func(cfg *Config) { cfg.CleanerBackoff = 5 * time.Millisecond })
	topic := c.topic("state", 1, []int32{1}, "cleanup.policy", "compact", "segment.bytes", "400", "min.cleanable.dirty.ratio", "0.01")
	p := c.on(1, topic)
	sequence := int32(0)
	transaction := func(value string, end record.MarkerType) {
		t.Helper()
		b := record.NewBuilder()
		b.SetProducer(7, 0, sequence)
		b.SetTransactional()
		b.Add(1000, []byte("key"), []byte(value))
		sequence++
		for _, batch := range []record.Batch{b.Bytes(), record.NewMarker(record.Marker{Type: end}, 7, 0, 1000)} {
			if _, err := p.Append(batch, AcksLeader, AppendOptions{Internal: true}); err != nil {
				t.Fatal(err)
			}
		}
	}
	for range 20 {
		transaction("aborted", record.Abort)
		transaction("superseded", record.Commit)
	}
	transaction("newest", record.Commit)
	last := p.log.End() - 2
	for range 5 { // the active segment is not compacted
		if _, err := p.Append(keyed("other", "value"), AcksLeader, AppendOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	c.awaitMark(1, topic, p.log.End())
	c.await("the log is compacted", func() bool {
		_, records := latest(t, p)
		return records < 60
	})
	// A segment that is not compacted yet may still begin with a marker.
	c.await("a record from every offset", func() bool {
		for offset := range last + 1 {
			if b, aborted := firstBatch(t, p, offset); len(b) == 0 || b.IsControl() || b.Count() == 0 || len(aborted) > 0 && offset >= last-1 {
				return false
			}
		}
		return true
	})
}

// firstBatch returns the first batch that a consumer of committed records gets at an offset.
func firstBatch(t *testing.T, p *Partition, offset int64) (record.Batch, []log.AbortedTransaction) {
	t.Helper()
	res, err := p.Read(ReadRequest{Offset: offset, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, MaxBytes: 1, MinOne: true, Isolation: ReadCommitted})
	if err != nil {
		t.Fatal(err)
	}
	b := make(record.Batch, res.Records.Size())
	if len(b) == 0 {
		return nil, res.Aborted
	}
	defer res.Records.Release()
	if _, err := res.Records.ReadAt(b, 0); err != nil {
		t.Fatal(err)
	}
	return b, res.Aborted
}
