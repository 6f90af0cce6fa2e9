package records

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/humanize"
)

// maxListed bounds the ranges and the partitions that notes name.
const maxListed = 10

// skippedBatches lists the offsets that could not be read.
type skippedBatches struct {
	notes []string
	more  bool
}

func (s *skippedBatches) add(partition int32, first, last int64, why string) {
	note := fmt.Sprintf("offsets %d to %d of partition %d are left out: %s", first, last, partition, why)
	if first == last {
		note = fmt.Sprintf("offset %d of partition %d is left out: %s", first, partition, why)
	}
	switch {
	case slices.Contains(s.notes, note):
	case len(s.notes) < maxListed:
		s.notes = append(s.notes, note)
	default:
		s.more = true
	}
}

// Notes says what the reads so far have left out, a sentence for each cause.
func (r *Reader) Notes() []string {
	var causes []string
	failed := map[string][]int32{}
	for _, p := range r.Partitions {
		if p.Err == nil {
			continue
		}
		cause := p.Err.Error()
		if failed[cause] == nil {
			causes = append(causes, cause)
		}
		failed[cause] = append(failed[cause], p.ID)
	}
	var notes []string
	for _, cause := range causes {
		notes = append(notes, fmt.Sprintf("%s %s left out: %s", partitionsNamed(failed[cause]), humanize.IsOrAre(len(failed[cause])), cause))
	}
	notes = append(notes, r.skipped.notes...)
	if r.skipped.more {
		notes = append(notes, "further offsets are left out for the same reasons")
	}
	return notes
}

// OpenTransactions says where transactions hold back consumers with read_committed, or returns "".
func (r *Reader) OpenTransactions() string {
	var held []int32
	var stable int64
	for _, p := range r.Partitions {
		if p.Err == nil && p.Stable < p.End {
			held, stable = append(held, p.ID), p.Stable
		}
	}
	switch len(held) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("a transaction is open in partition %d: consumers with read_committed wait at offset %d", held[0], stable)
	}
	return fmt.Sprintf("transactions are open in %s: consumers with read_committed wait for them", partitionsNamed(held))
}

func partitionsNamed(ids []int32) string {
	list := strings.ReplaceAll(humanize.IDs(ids[:min(len(ids), maxListed)]), ",", ", ")
	switch {
	case len(ids) == 1:
		return "partition " + list
	case len(ids) > maxListed:
		return fmt.Sprintf("partitions %s and %d more", list, len(ids)-maxListed)
	}
	return "partitions " + list
}
