package benchload

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// tallyOf has a partition for each word, with a record for each letter. A dot is an offset without a record.
func tallyOf(partitions string) tally {
	t := tally{}
	for partition, values := range strings.Fields(partitions) {
		for offset, value := range []byte(values) {
			if value != '.' {
				t.add(&kgo.Record{Partition: int32(partition), Offset: int64(offset), Value: []byte{value}})
			}
		}
	}
	return t
}

func TestTally(t *testing.T) {
	acked := tallyOf("abc de")
	for consumed, want := range map[string]string{
		"abc de":   "<nil>",
		"abc d":    "behind",
		"abc":      "behind",
		"a.c de":   "partition 0 acknowledged 3 records, but 2 came back",
		"abc dde":  "partition 1 acknowledged 2 records, but 3 came back",
		"abc de f": "partition 2 acknowledged 0 records, but 1 came back",
		"acb de":   "the 3 records that partition 0 acknowledged came back changed or out of order",
		"abc dx":   "the 2 records that partition 1 acknowledged came back changed or out of order",
	} {
		got := "behind"
		if tallyOf(consumed).reaches(acked) {
			got = fmt.Sprint(tallyOf(consumed).match(acked))
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", consumed, got, want)
		}
	}
}
