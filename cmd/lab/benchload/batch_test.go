package benchload

import (
	"bytes"
	"slices"
	"testing"

	"github.com/quorate/quorate/protocol/record"
)

// With every codec, a batch passes broker validation and holds the requested records.
func TestBuild(t *testing.T) {
	for name := range codecs {
		for _, keyed := range []bool{false, true} {
			c := ProduceConfig{RecordBytes: 100, Compression: name}
			var k *keys
			if keyed {
				k = newKeys(5, Sequential)
			}
			b, err := newBatcher(c, newPayload(c.RecordBytes), k, 7)
			if err != nil {
				t.Fatal(err)
			}
			indexes := []int64{3, 4, 1 << 40}
			for range 2 { // the second build reuses the buffers
				checkBatch(t, name, keyed, b.build(indexes), indexes)
			}
		}
	}
}

func checkBatch(t *testing.T, codec string, keyed bool, built []byte, indexes []int64) {
	t.Helper()
	if err := record.Validate(built, record.Limits{MaxBatchBytes: 1 << 20, SingleBatch: true}); err != nil {
		t.Fatalf("%s, keyed %v: %v", codec, keyed, err)
	}
	var got []int64
	for r, err := range record.Batch(built).Records(record.DefaultDecompressLimits()) {
		if err != nil {
			t.Fatalf("%s, keyed %v: %v", codec, keyed, err)
		}
		i, ok := recordNumber(7, r.Value)
		if !ok || len(r.Value) != 100 || (r.Key != nil) != keyed {
			t.Fatalf("%s, keyed %v: unexpected record %+v", codec, keyed, r)
		}
		if keyed && !bytes.Equal(r.Key, newKeys(5, Sequential).append(nil, i)) {
			t.Errorf("record %d has the wrong key %s", i, r.Key)
		}
		got = append(got, i)
	}
	if !slices.Equal(got, indexes) {
		t.Errorf("%s, keyed %v: got records %v, want %v", codec, keyed, got, indexes)
	}
}

// Every record is taken once, from its partition's leader, even when leaders change.
func TestBacklog(t *testing.T) {
	b := newBacklog([]int32{1, 2, 1}, []int32{1, 2}, 100)
	modulo := func(i int64) int32 { return int32(i % 3) }
	if dropped := b.push(0, 9, modulo); dropped != 0 {
		t.Fatalf("dropped %d records, want 0", dropped)
	}
	seen := set{}
	take := func(broker int32, perRequest, perBatch int, want ...int64) {
		t.Helper()
		var got []int64
		for _, x := range b.take(broker, perRequest, perBatch) {
			for _, i := range x.indexes {
				if modulo(i) != x.partition || !seen.add(i) {
					t.Errorf("record %d was taken twice or from the wrong partition (%d)", i, x.partition)
				}
				got = append(got, i)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("took %v, want %v", got, want)
		}
	}
	take(2, 2, 5, 1, 4)
	take(1, 100, 2, 0, 3, 2, 5) // two per partition
	b.rehome([]int32{2, 2, 2})
	if dropped := b.push(9, 10, modulo); dropped != 0 {
		t.Fatalf("dropped %d records, want 0", dropped)
	}
	take(2, 100, 100, 6, 9, 7, 8)
	if dropped := b.push(10, 210, modulo); dropped != 100 {
		t.Errorf("dropped %d of 200 records, want 100", dropped)
	}
	b.close()
	for range 100 {
		if len(b.take(2, 1, 1)) != 1 {
			t.Fatal("records pushed before close were lost")
		}
	}
	if left := b.take(1, 1, 1); left != nil {
		t.Errorf("took %v from a backlog that is closed and empty", left)
	}
}
