package audit

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// SameTail compares the segments of two replicas that delete old segments independently. Neither may be empty.
func SameTail(a, b []byte) error {
	if len(a) == 0 || len(b) == 0 || !bytes.HasSuffix(a, b) && !bytes.HasSuffix(b, a) {
		return fmt.Errorf("the logs of %d and %d bytes do not end with the same batches", len(a), len(b))
	}
	return nil
}

// A Table holds the last committed value of each key that has not been deleted. Compaction must not change it.
type Table map[string]string

// ReadTable returns the table in a replica's segments.
func ReadTable(segments []byte) (Table, error) {
	p, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{KeepControlRecords: true},
		&kmsg.FetchResponseTopicPartition{RecordBatches: segments}, kgo.DefaultDecompressor(), nil)
	return TableOf(p.Records), p.Err
}

// commitMarker is the key of a control record that commits a transaction.
const commitMarker = "\x00\x00\x00\x01"

// TableOf returns the table in a partition's records, which must include the transaction markers.
func TableOf(records []*kgo.Record) Table {
	table, decided := Table{}, map[string]bool{}
	commits := map[int64]bool{} // by producer: what its next marker says
	for _, r := range slices.Backward(records) {
		switch key := string(r.Key); {
		case r.Attrs.IsControl():
			commits[r.ProducerID] = key == commitMarker
		case decided[key], r.Attrs.IsTransactional() && !commits[r.ProducerID]:
		default:
			decided[key] = true
			if r.Value != nil {
				table[key] = string(r.Value)
			}
		}
	}
	return table
}

// Compare returns an error that names a key in which the tables differ.
func (t Table) Compare(other Table) error {
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(t)), maps.Keys(other)) {
		a, inA := t[key]
		if b, inB := other[key]; a != b || inA != inB {
			return fmt.Errorf("key %q is %.60q (present: %v), against %.60q (present: %v)", key, a, inA, b, inB)
		}
	}
	return nil
}

// SameTable compares the segments of two replicas that are compacted independently.
func SameTable(a, b []byte) error {
	first, err := ReadTable(a)
	if err != nil {
		return err
	}
	second, err := ReadTable(b)
	if err != nil {
		return err
	}
	return first.Compare(second)
}
