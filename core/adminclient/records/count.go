package records

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/protocol/grouplag"
)

// The limits of Count, for which a person waits.
const (
	countedOffsets    = 100_000
	countedPartitions = 200
	countedBytes      = 32 << 20
	countTime         = 5 * time.Second
)

// Tally is a number of records.
type Tally struct {
	Records int64
	AtMost  bool // Records is an upper bound
}

// Words returns a phrase such as "up to 1200 records". format writes the number with its noun.
func (t Tally) Words(format func(n int64, noun string) string) string {
	if t.AtMost && t.Records > 0 {
		return "up to " + format(t.Records, "record")
	}
	return format(t.Records, "record")
}

// Plus returns the sum of two tallies.
func (t Tally) Plus(other Tally) Tally {
	return Tally{t.Records + other.Records, t.AtMost || other.AtMost}
}

// Count returns the sum of CountEach.
func Count(ctx context.Context, client *kgo.Client, decoder *Decoder, at map[adminclient.PartitionID][]grouplag.Run) (total Tally) {
	for _, tally := range CountEach(ctx, client, decoder, at) {
		total = total.Plus(tally)
	}
	return total
}

// CountEach counts the records at some offsets, whose runs must ascend in each partition. It has to read them, because an
// offset may hold a transaction's marker, or nothing after compaction. If they are too many or cannot be read, the
// number of offsets is the upper bound. Aborted and pending records also make it one, since only some consumers get them.
func CountEach(ctx context.Context, client *kgo.Client, decoder *Decoder, at map[adminclient.PartitionID][]grouplag.Run) map[adminclient.PartitionID]Tally {
	byTopic := map[string]map[int32][]grouplag.Run{}
	bounds := map[adminclient.PartitionID]Tally{}
	var offsets int64
	for id, runs := range at {
		if len(runs) == 0 {
			continue
		}
		if byTopic[id.Topic] == nil {
			byTopic[id.Topic] = map[int32][]grouplag.Run{}
		}
		byTopic[id.Topic][id.Partition] = runs
		bounds[id] = Tally{grouplag.Offsets(runs), true}
		offsets += bounds[id].Records
	}
	if offsets > countedOffsets || len(bounds) > countedPartitions {
		return bounds
	}
	ctx, cancel := context.WithTimeout(ctx, countTime)
	defer cancel()
	budget := NewBudget(Limits{Bytes: countedBytes, Time: countTime})
	counted := map[adminclient.PartitionID]Tally{}
	for topic, runs := range byTopic {
		r, err := Open(ctx, client, decoder, budget, Scope{Topic: topic})
		if err != nil || !r.count(ctx, runs, counted) {
			return bounds
		}
	}
	return counted
}

// count adds its partitions to counted, and reports whether it could read all the offsets.
func (r *Reader) count(ctx context.Context, at map[int32][]grouplag.Run, counted map[adminclient.PartitionID]Tally) bool {
	for id, runs := range at {
		if int(id) >= len(r.Partitions) {
			return false
		}
		p := &r.Partitions[id]
		var total Tally
		_, err := r.read(ctx, p, runs[0].First, runs[len(runs)-1].Last+1, func(rec *Record) bool {
			for rec.Offset > runs[0].Last {
				runs = runs[1:]
			}
			if rec.Offset >= runs[0].First && !rec.Kind.IsControl() {
				total.Records++
				total.AtMost = total.AtMost || rec.Kind == Aborted || rec.Kind == Pending
			}
			return true
		})
		if err != nil || p.Err != nil || len(r.skipped.notes) > 0 {
			return false
		}
		counted[adminclient.PartitionID{Topic: r.Scope.Topic, Partition: id}] = total
	}
	return true
}
