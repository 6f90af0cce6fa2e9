package replica

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/protocol/record"
)

// keyedTransaction returns the batch and the marker of producer 7's transaction in an epoch (KIP-890).
func keyedTransaction(epoch int16, key, value string, end record.MarkerType) (batch, marker []byte) {
	b := record.NewBuilder()
	b.SetProducer(7, epoch, 0)
	b.SetTransactional()
	b.Add(1000, []byte(key), []byte(value))
	return b.Bytes(), record.NewMarker(record.Marker{Type: end}, 7, epoch+1, 1000)
}

// markersIn returns the offsets of a replica's markers.
func markersIn(t *testing.T, p *Partition) (offsets []int64) {
	t.Helper()
	b, err := bytesOf(p, p.log.End())
	if err != nil {
		t.Fatal(err)
	}
	for batch := range record.Split(b) {
		if batch.IsControl() {
			offsets = append(offsets, batch.BaseOffset())
		}
	}
	return offsets
}

// A replica stops in the middle of a transaction and stays away beyond the delete horizon. The others remove
// later markers but keep that one, so the replica does not take the next commit marker for it.
func TestAbsentReplicaGetsItsMarker(t *testing.T) {
	c := testCluster(t, 3, func(cfg *Config) { cfg.CleanerBackoff, cfg.ReplicaLagTimeMax = time.Hour, time.Hour })
	topic := c.topic("state", 1, []int32{1, 2, 3},
		"cleanup.policy", "compact", "segment.bytes", "2000", "min.cleanable.dirty.ratio", "0", "delete.retention.ms", "0")
	compact := func(ids ...int32) {
		for _, id := range ids {
			p := c.on(id, topic)
			c.awaitMark(id, topic, c.on(1, topic).log.End())
			for range 3 {
				p.chores.Clean(t.Context())
			}
		}
	}
	batch, abort := keyedTransaction(0, "secret", "aborted", record.Abort)
	c.mustAppendAll(c.on(1, topic), batch)
	c.nodes[3].halt()
	c.fence(3)
	compact(1, 2)
	c.mustAppendAll(c.on(1, topic), abort)
	compact(1, 2)
	const transactions = 60
	for i := range int16(transactions) {
		batch, commit := keyedTransaction(1+i, "key", fmt.Sprint(i), record.Commit)
		c.mustAppendAll(c.on(1, topic), batch, commit)
	}
	compact(1, 2)
	for _, id := range []int32{1, 2} {
		if got := markersIn(t, c.on(id, topic)); !slices.Contains(got, 1) || len(got) > transactions/3 {
			t.Errorf("broker %d has markers at %v, want the one at 1 and few others", id, got)
		}
	}

	c.start(3)
	c.awaitISR(topic, 1, 2, 3)
	compact(1)
	if got := markersIn(t, c.on(1, topic)); slices.Contains(got, 1) {
		t.Errorf("with all replicas in sync, the markers are at %v", got)
	}
	c.elect(topic, 3)
	p := c.on(3, topic)
	c.awaitMark(3, topic, p.log.End())
	if got := committed(t, p, 1<<20); slices.Contains(got, "aborted") || !slices.Contains(got, fmt.Sprint(transactions-1)) {
		t.Errorf("the replica that was away serves %v", got)
	}
}

func TestMarkerRetention(t *testing.T) {
	var r markerRetention
	down := absence{brokers: 5}
	for _, step := range []struct {
		name                  string
		absence               absence
		stable, mark, end, is int64
	}{
		{"all in sync", absence{}, 10, 10, 10, 0},
		{"a replica lags", absence{fetching: true, brokers: 5}, 10, 10, 10, allMarkers},
		{"it is down", down, 15, 18, 20, allMarkers},
		{"a transaction that it may know is open", down, 15, 30, 30, allMarkers},
		{"that transaction has ended", down, 35, 40, 41, 40},
		{"later transactions", down, 90, 90, 90, 40},
		{"it ran again in between", absence{brokers: 6}, 95, 95, 95, allMarkers},
		{"it is back in sync", absence{}, 99, 99, 99, 0},
	} {
		got, tombstones := r.keep(step.absence, step.stable, step.mark, step.end)
		if got != step.is || tombstones != (step.absence != absence{}) {
			t.Errorf("%s: markers stay before %d, want %d; tombstones stay: %t", step.name, got, step.is, tombstones)
		}
	}
}

func TestLoaderKeepsMarkers(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		release := p.KeepMarkers()
		during, _ := logOwner{p.Partition}.CleanPolicy()
		release()
		if after, ok := (logOwner{p.Partition}).CleanPolicy(); !ok || during.KeepMarkersBefore != allMarkers || after.KeepMarkersBefore != 0 {
			t.Errorf("markers stay before %d while loading and before %d afterwards", during.KeepMarkersBefore, after.KeepMarkersBefore)
		} else if !during.KeepTombstones || after.KeepTombstones {
			t.Errorf("tombstones stay while loading: %t; afterwards: %t", during.KeepTombstones, after.KeepTombstones)
		}
	}, "cleanup.policy", "compact")
}

// Compaction removes aborted records and then their index entry while a fetch holds the old file.
func TestReadCommittedOvertakenByCompaction(t *testing.T) {
	c := testCluster(t, 1, func(cfg *Config) { cfg.CleanerBackoff = time.Hour })
	p := c.on(1, c.topic("state", 1, []int32{1}, "cleanup.policy", "compact", "segment.bytes", "400", "delete.retention.ms", "0"))
	for i := range int16(10) {
		batch, abort := keyedTransaction(i, "key", "aborted", record.Abort)
		c.mustAppendAll(p, batch, abort)
	}
	r := committedAt(0)
	records, err := p.reader.spanUpTo(r, p.log.End())
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		p.chores.Clean(t.Context())
	}
	res, err := p.reader.readCommitted(r, records)
	if err != nil || res.Records.Size() == 0 {
		t.Fatalf("got %d bytes, %v", res.Records.Size(), err)
	}
	for b := range record.Split(contentOf(res.Records)) {
		if b.Count() > 0 && !b.IsControl() {
			t.Errorf("the aborted batch at %d is served with the aborted transactions %+v", b.BaseOffset(), res.Aborted)
		}
	}
}

func TestLastStableOffsetFollowsTheLogStart(t *testing.T) {
	c := testCluster(t, 1, nil)
	p := c.on(1, c.topic("orders", 1, []int32{1}))
	for i := range int32(10) {
		c.mustAppendAll(p, inTransaction(1, i, "open"))
	}
	if _, err := p.DeleteRecords(t.Context(), 5); err != nil {
		t.Fatal(err)
	}
	if offset, _, _, err := p.ListOffset(LatestTimestamp, -1, ReadCommitted); offset != 5 || err != nil {
		t.Errorf("the latest offset is %d, %v; want 5", offset, err)
	}
	if res, err := p.Read(committedAt(5)); err != nil || res.LastStable != 5 || res.LogStart != 5 || res.Records.Size() > 0 {
		t.Errorf("a fetch at 5 gets %+v, %v; want no records, and 5 as the start and the last stable offset", res, err)
	}
	c.mustAppendAll(p, marker(record.Abort, 1))
	if got := committed(t, p, 1<<20); len(got) > 0 {
		t.Errorf("after the abort, a consumer gets %v", got)
	}
}

// A fenced broker may still reach the leader. It must not copy a transaction whose marker is not kept for it.
func TestFencedReplicaCopiesNothing(t *testing.T) {
	c := testCluster(t, 3, func(cfg *Config) { cfg.ReplicaLagTimeMax = time.Hour })
	topic := c.topic("state", 1, []int32{1, 2, 3}, "cleanup.policy", "compact")
	c.fence(3)
	c.awaitISR(topic, 1, 2)
	request := ReadRequest{Replica: &Follower{ID: 3, Epoch: -1}, CurrentLeaderEpoch: -1, MaxBytes: 1 << 20}
	if _, err := c.on(1, topic).Read(request); err == nil || !strings.Contains(err.Error(), "broker 3 is fenced") {
		t.Errorf("got %v, want the fetch refused", err)
	}
}
