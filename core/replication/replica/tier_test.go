package replica

import (
	"bytes"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

var untieredSettings = tieredSettings[:6:6]

// Transactions span chunks, timestamps are out of order, leaders change, and the log starts inside a batch.
func TestBothTiersAnswerAlike(t *testing.T) {
	c, r := newTieredCluster(t, 1), rand.New(rand.NewPCG(1, 2))
	plain, tiered := c.topic("plain", 1, []int32{1}, untieredSettings...), c.topic("tiered", 2, []int32{1}, tieredSettings...)
	both := func(f func(metadata.UUID)) { f(plain); f(tiered) }
	end := func(producer int64) {
		marker := record.NewMarker(record.Marker{Type: record.MarkerType(r.IntN(2))}, producer, 0, 1)
		both(func(id metadata.UUID) { c.append(id, marker) })
	}
	var sequences [3]int32
	for i := range int64(60) {
		b, producer := record.NewBuilder(), r.Int64N(3)
		b.SetProducer(producer, 0, sequences[producer])
		b.SetTransactional()
		for range 3 {
			b.Add(min(i, 60-i)+r.Int64N(30), nil, []byte("v"))
		}
		sequences[producer] += 3
		both(func(id metadata.UUID) { c.append(id, b.Bytes()) })
		if r.IntN(3) == 0 {
			end(producer)
		}
		if i%13 == 12 {
			both(func(id metadata.UUID) { c.elect(id, metadata.NoLeader); c.elect(id, 1) })
		}
	}
	for producer := range int64(3) {
		end(producer)
	}
	c.awaitOffloaded(tiered)
	last := c.leader(plain).State().End
	for _, start := range []int64{0, 1, 50, 101, 102, 150, last - 1} {
		both(func(id metadata.UUID) {
			_, err := c.leader(id).DeleteRecords(t.Context(), start)
			c.must(err)
		})
		if diff := cmp.Diff(c.answers(plain, last+2, 62), c.answers(tiered, last+2, 62)); diff != "" {
			t.Fatalf("from offset %d (-local +tiered):\n%s", start, diff)
		}
	}
}

// A topic that was once compacted has gaps at the ends of chunks (KAFKA-15388), and a mirror has empty batches.
func TestTieredLogWithGaps(t *testing.T) {
	c := newTieredCluster(t, 1)
	id := c.topic("orders", 1, []int32{1}, untieredSettings...)
	l := c.leader(id).log
	for i := range int64(40) {
		batch := record.NewPlaceholder(5*i+2, 1, 0)
		if i < 10 || i == 30 {
			b := record.NewBuilder()
			b.Add(i, nil, nil)
			batch = b.Bytes()
			batch.SetBaseOffset(5*i + 2)
			batch.SetLeaderEpoch(0)
		}
		room, err := l.Reserve(len(batch), nil)
		c.must(err)
		_, err = l.AppendAsFollower(batch, &room)
		c.must(err)
	}
	c.write(id, 1)
	want := c.answers(id, 202, 40)
	c.set("orders", "local.retention.bytes", "0")
	c.set("orders", "remote.storage.enable", "true")
	c.awaitOffloaded(id)
	if diff := cmp.Diff(want, c.answers(id, 202, 40)); diff != "" {
		t.Errorf("-local +tiered:\n%s", diff)
	}
}

func TestSpecialOffsetsOfATieredLog(t *testing.T) {
	c := newTieredCluster(t, 1)
	id := c.topic("orders", 1, []int32{1}, append(tieredSettings, "local.retention.bytes", "500")...)
	c.write(id, 14)
	c.await("the upload", func() bool { return c.leader(id).bounds().needed() == 12 && c.leader(id).log.Start() == 8 })
	for timestamp, want := range map[int64]int64{EarliestTimestamp: 0, EarliestLocalTimestamp: 8, LatestTieredTimestamp: 11, EarliestPendingUploadTimestamp: 12} {
		if got, _, epoch, err := c.leader(id).ListOffset(timestamp, -1, ReadUncommitted); got != want || epoch != 0 {
			t.Errorf("timestamp %d: got offset %d in epoch %d, %v; want %d", timestamp, got, epoch, err, want)
		}
	}
}

// The new leader has everything locally too, and the tiered end lies inside one of its segments. It must not count those
// bytes twice (KAFKA-20732), upload them again (KAFKA-16511, redpanda#1784), or announce deleted records (KAFKA-15351).
func TestNewLeaderContinuesTheChunks(t *testing.T) {
	c := newTieredCluster(t, 2)
	id := c.topic("orders", 1, []int32{1, 2}, append(tieredSettings, "local.retention.bytes", "-1", "retention.bytes", "3000")...)
	c.leader(id)
	var follower *Partition
	c.await("the follower", func() bool {
		follower, _ = c.nodes[2].manager().Partition(id, 0)
		return follower != nil && follower.leadership.Load() != nil
	})
	cfg := follower.leadership.Load().logConfig()
	cfg.SegmentBytes = 700
	c.must(follower.log.Reconfigure(cfg))
	c.write(id, 41)
	c.await("retention", func() bool { return c.pointer(id).Start == 8 && c.pointer(id).End == 40 })

	c.elect(id, 2)
	c.await("the high watermark", func() bool { return follower.State().HighWatermark == 41 })
	c.wantOffsets(id, 8, 41)
	c.write(id, 9)
	c.await("retention under the new leader", func() bool { return c.pointer(id).Start >= 20 && c.pointer(id).End == 49 })
	c.await("the sweep", func() bool { return len(c.objects(id)) <= 7 })
	c.wantOffsets(id, 20, 50)
	if got := c.pointer(id).Bytes; got != 2900 {
		t.Errorf("got %d tiered bytes, want 2900", got)
	}
}

// Each attempt has its own name, so the sweep cannot take the only copy (redpanda#9618). It also aborts unfinished uploads.
func TestRepeatedUploadsAreSwept(t *testing.T) {
	c := newTieredCluster(t, 1)
	c.store.lostAnswers.Store(3)
	id := c.topic("orders", 1, []int32{1}, tieredSettings...)
	c.write(id, 5)
	c.awaitOffloaded(id)
	c.await("the sweep", func() bool { return len(c.objects(id)) == 1 && c.store.sweeps.Load() > 0 })
	c.wantOffsets(id, 0, 5)
}

// One fetch serves several tiered partitions (KAFKA-14915), whatever another one waits for.
func TestFetchOfSeveralTieredPartitions(t *testing.T) {
	c := newTieredCluster(t, 1)
	plan := FetchPlan{MinBytes: 1, MaxBytes: 1 << 20, MaxWait: time.Hour}
	for i, name := range []string{"hangs", "first", "second"} {
		id := c.topic(name, byte(i+1), []int32{1}, tieredSettings...)
		c.write(id, 9)
		c.awaitOffloaded(id)
		plan.Parts = append(plan.Parts, FetchPart{TopicID: id, MaxBytes: 1 << 20, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1})
	}
	c.store.hanging.Store(&c.objects(plan.Parts[0].TopicID)[0].Name)
	c.await("a response with both", func() bool {
		var sizes []int
		for _, res := range c.nodes[1].m.Fetch(t.Context(), plan) {
			c.must(res.Err)
			sizes = append(sizes, res.Records.Size())
			if res.Records != nil {
				res.Records.Release()
			}
		}
		return slices.Equal(sizes, []int{0, 200, 200})
	})
}

func TestResponseHoldsOnlyItsShareOfTheCache(t *testing.T) {
	c := newTieredCluster(t, 1, func(cfg *Config) { cfg.Tiering.BlockBytes, cfg.Tiering.CacheBytes = 1<<20, 16<<20 })
	id := c.topic("orders", 1, []int32{1}, tieredSettings...)
	c.write(id, 9)
	c.awaitOffloaded(id)
	part := FetchPart{TopicID: id, MaxBytes: 1 << 20, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1}
	_, _, err := c.read(id, 0, ReadUncommitted) // fills the cache
	c.must(err)
	results := c.nodes[1].m.Fetch(t.Context(), FetchPlan{Parts: []FetchPart{part, part}, MinBytes: 1, MaxBytes: 1 << 20, MaxWait: time.Hour})
	results[0].Records.Release()
	if results[1].Records != nil {
		t.Error("one response holds two blocks")
	}
}

func TestLostChunk(t *testing.T) {
	c := newTieredCluster(t, 1)
	id := c.topic("orders", 1, []int32{1}, tieredSettings...)
	c.write(id, 9)
	c.awaitOffloaded(id)
	lost := c.objects(id)[1].Name
	before := c.leader(id).passesLostChunk(8)
	c.must(c.store.Delete(t.Context(), lost))
	_, _, err := c.read(id, 5, ReadUncommitted)
	wantCode(t, err, protocol.KafkaStorageError)
	if after := c.leader(id).passesLostChunk(8); before || !after {
		t.Errorf("a mirror would allow the deletion before the loss is known: %t; afterwards: %t", before, after)
	}

	c.write(id, 4)
	c.awaitOffloaded(id)
	c.skipLoss(4, 7)
	for offset, want := range map[int64]int64{0: 0, 3: 3, 4: 8, 12: 12} {
		if b, _, err := c.read(id, offset, ReadCommitted); b == nil || b.BaseOffset() != want {
			t.Errorf("offset %d: got %x, %v; want the batch at %d", offset, b, err, want)
		}
	}
}

func TestRetentionWorksWithoutTheStore(t *testing.T) {
	c := newTieredCluster(t, 1)
	id := c.topic("orders", 1, []int32{1}, append(tieredSettings, "retention.bytes", "1000")...)
	c.write(id, 9)
	c.awaitOffloaded(id)
	c.store.down.Store(true)
	c.write(id, 20)
	c.set("orders", "retention.bytes", "1001") // ends the pause after the failures
	c.await("retention", func() bool { return c.leader(id).log.Start() == 16 })
	c.wantOffsets(id, 16, 29)
}

func TestChunksExpireByAge(t *testing.T) {
	c := newTieredCluster(t, 1)
	id := c.topic("orders", 1, []int32{1}, tieredSettings...)
	old := record.NewBuilder()
	old.Add(1, nil, make([]byte, 32))
	for range 20 {
		c.append(id, old.Bytes())
	}
	c.write(id, 21)
	c.awaitOffloaded(id)
	c.set("orders", "retention.ms", "3600000")
	c.await("the sweep", func() bool { return len(c.objects(id)) == 5 })
	c.wantOffsets(id, 20, 41)
}

func TestDamageIsRepairedFromTheStore(t *testing.T) {
	c := newTieredCluster(t, 1)
	id := c.topic("orders", 1, []int32{1}, append(tieredSettings, "local.retention.bytes", "-1")...)
	c.write(id, 9)
	c.await("the upload", func() bool { return c.pointer(id).End == 8 })
	file := logfile.Name(c.leader(id).dir, 0, logfile.LogSuffix)
	want, err := os.ReadFile(file)
	c.must(err)
	c.must(os.WriteFile(file, slices.Concat(want[:180], []byte{1}, want[181:]), 0o600))
	c.await("the repair", func() bool {
		_, _, err := c.read(id, 1, ReadUncommitted)
		got, _ := os.ReadFile(file)
		return err == nil && bytes.Equal(got, want)
	})
}

// The only replica has lost records that were not uploaded. That must not cost the earlier ones.
func TestGapAfterTheChunks(t *testing.T) {
	c := newTieredCluster(t, 1)
	id := c.topic("orders", 1, []int32{1}, tieredSettings...)
	c.write(id, 5)
	c.awaitOffloaded(id)
	c.store.down.Store(true)
	c.write(id, 8)
	c.must(c.leader(id).log.SetStart(8))
	c.store.down.Store(false)
	c.awaitOffloaded(id)
	for offset, want := range map[int64]int64{0: 0, 3: 3, 4: 8, 9: 9} {
		if b, _, err := c.read(id, offset, ReadCommitted); b == nil || b.BaseOffset() != want {
			t.Errorf("offset %d: got %x, %v; want the batch at %d", offset, b, err, want)
		}
	}
}

func TestFailingReadBackRepeatsNoUpload(t *testing.T) {
	c := newTieredCluster(t, 1)
	c.store.writeOnly.Store(true)
	id := c.topic("orders", 1, []int32{1}, tieredSettings...)
	c.write(id, 5)
	c.await("several attempts", func() bool { return c.store.refusedReads.Load() >= 3 })
	if got := c.objects(id); len(got) != 1 || c.pointer(id).End != 0 {
		t.Errorf("got %v and the pointer %+v, want one unrecorded chunk", got, c.pointer(id))
	}
	c.store.writeOnly.Store(false)
	c.awaitOffloaded(id)
	c.await("a mirror's read of the last batch", func() bool {
		b, err := c.leader(id).ReadLocal(3, 1)
		return err == nil && record.Batch(b).BaseOffset() == 3
	})
}

func TestOpenTransactionMakesTheUploadOverdue(t *testing.T) {
	c := newTieredCluster(t, 1)
	id := c.topic("orders", 1, []int32{1}, tieredSettings...)
	b := record.NewBuilder()
	b.SetProducer(1, 0, 0)
	b.SetTransactional()
	b.Add(time.Now().UnixMilli(), nil, nil)
	c.append(id, b.Bytes())
	c.write(id, 8)
	c.await("the warning", func() bool { return c.nodes[1].m.Tiering().Status()[0].Overdue > 10*time.Millisecond })
	if got := c.objects(id); len(got) > 0 {
		t.Errorf("got %v while the transaction is open", got)
	}
}
