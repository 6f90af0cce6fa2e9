package benchload

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// tally sums up the records of each partition, so that those consumed can be compared with those acknowledged without
// keeping either.
type tally map[int32]partitionTally

type partitionTally struct {
	records  int
	checksum uint32 // of all values, in their order
	end      int64  // the offset after the last record
}

func (t tally) add(r *kgo.Record) {
	p := t[r.Partition]
	t[r.Partition] = partitionTally{records: p.records + 1, checksum: crc32.Update(p.checksum, castagnoli, r.Value), end: max(p.end, r.Offset+1)}
}

func (t tally) records() (sum int) {
	for _, p := range t {
		sum += p.records
	}
	return sum
}

// reaches reports whether t has come as far as acked in every partition. It goes by offsets, because a count would wait in
// vain for a record that was lost.
func (t tally) reaches(acked tally) bool {
	for partition, p := range acked {
		if t[partition].end < p.end {
			return false
		}
	}
	return true
}

// MismatchError is returned if a partition gave the consumer other records than it had acknowledged to the producer.
type MismatchError struct {
	Partition              int32
	Acknowledged, Consumed int
}

func (e *MismatchError) Error() string {
	if e.Acknowledged == e.Consumed {
		return fmt.Sprintf("the %d records that partition %d acknowledged came back changed or out of order", e.Acknowledged, e.Partition)
	}
	return fmt.Sprintf("partition %d acknowledged %d records, but %d came back", e.Partition, e.Acknowledged, e.Consumed)
}

// match returns a *MismatchError unless t has the records of acked.
func (t tally) match(acked tally) error {
	partitions := slices.AppendSeq(slices.Collect(maps.Keys(acked)), maps.Keys(t))
	slices.Sort(partitions)
	for _, partition := range partitions {
		got, want := t[partition], acked[partition]
		if got.records != want.records || got.checksum != want.checksum {
			return &MismatchError{Partition: partition, Acknowledged: want.records, Consumed: got.records}
		}
	}
	return nil
}
