// Package mirrorverify compares the records of a mirrored partition with those at its source.
package mirrorverify

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

const (
	// maxDifferences is how many differences a Comparison lists.
	maxDifferences = 10
	// maxUnexplained bounds the keys that wait for a later record, at about 50 MB.
	maxUnexplained = 1 << 20
)

// Reader returns the Page at an offset of one partition on one side.
type Reader func(ctx context.Context, offset int64) (mirrors.Page, error)

// Mismatch says how the two sides differ at an offset.
type Mismatch string

// The mismatches.
const (
	Changed      Mismatch = "has another timestamp, key, value or header at the source"
	OnlyHere     Mismatch = "is missing at the source"
	OnlyAtSource Mismatch = "is missing here"
	PastSource   Mismatch = "is the source's end, but the mirror continues"
)

// Difference is an offset at which the two sides differ.
type Difference struct {
	Offset   int64    `json:"offset"`
	Mismatch Mismatch `json:"mismatch"`
}

// Comparison is the result of Verify. It covers the offsets from From up to, but not including, To.
type Comparison struct {
	From  int64 `json:"from"`
	To    int64 `json:"to"`
	Equal int64 `json:"equal"`
	// Compacted counts the records on one side that compaction may have removed from the other.
	Compacted   int64        `json:"compacted"`
	Different   int64        `json:"different"`
	Differences []Difference `json:"differences,omitempty"` // the first few
	NotCompared []string     `json:"not_compared,omitempty"`
}

// Verify compares the committed records of a partition, over the offsets that both sides have when it begins. Both may
// change meanwhile. With an error, it returns what it has found so far.
func Verify(ctx context.Context, source, here Reader, compacted bool) (Comparison, error) {
	v := verifier{source: side{read: source, where: "at the source"}, here: side{read: here, where: "here"}}
	if compacted {
		v.unexplained = map[uint64]Difference{}
	}
	err := v.run(ctx)
	return v.Comparison, err
}

type verifier struct {
	Comparison
	source, here side
	// unexplained holds, by key, the records that one side lacks and that no later record has replaced yet. It is nil
	// unless the topic is compacted.
	unexplained map[uint64]Difference
	unchecked   int64 // records that were left out of unexplained
	overtaken   int64 // offsets that one side deleted before they were read
}

func (v *verifier) run(ctx context.Context) error {
	if err := v.begin(ctx); err != nil {
		return err
	}
	mirrorEnd := v.here.Stable
	for at := v.From; at < v.To; {
		var err error
		if at, err = v.compareFrom(ctx, at); err != nil {
			return err
		}
	}
	if mirrorEnd > v.To { // ask again: a new leader may briefly report too low an end
		if err := v.source.load(ctx, v.To); err != nil {
			return err
		}
		if v.source.Stable < mirrorEnd {
			v.differ(Difference{v.source.Stable, PastSource})
		}
	}
	for _, s := range []*side{&v.here, &v.source} {
		if err := v.explainFrom(ctx, s); err != nil {
			return err
		}
	}
	for _, d := range v.unexplained {
		v.differ(d)
	}
	v.note(v.overtaken > 0, "%d offsets were deleted on one side during the comparison", v.overtaken)
	v.note(v.unchecked > 0, "%d records are on one side only, and were not checked for a later record with their key; try again when both sides have been compacted", v.unchecked)
	return nil
}

// begin chooses the range. It asks the mirror first, which can then be ahead only if the source has lost records.
func (v *verifier) begin(ctx context.Context) error {
	if err := v.here.load(ctx, 0); err != nil {
		return err
	}
	if err := v.source.load(ctx, 0); err != nil {
		return err
	}
	v.From = max(v.here.Start, v.source.Start)
	v.To = max(v.From, min(v.here.Stable, v.source.Stable))
	v.note(v.source.Start < v.From, "offsets %d to %d have been deleted here", v.source.Start, v.From-1)
	v.note(v.here.Start < v.From, "offsets %d to %d have been deleted at the source", v.here.Start, v.From-1)
	v.note(v.source.Stable > v.To, "offsets %d to %d had not been copied yet", v.To, v.source.Stable-1)
	return nil
}

// compareFrom compares as far as both sides' pages reach, and returns that offset.
func (v *verifier) compareFrom(ctx context.Context, at int64) (int64, error) {
	for _, s := range []*side{&v.here, &v.source} {
		if err := s.seek(ctx, at); err != nil {
			return at, err
		}
	}
	if start := max(v.here.Start, v.source.Start); start > at {
		v.overtaken += min(start, v.To) - at
		v.forget()
		return start, nil
	}
	end := min(v.here.Next, v.source.Next, v.To)
	for {
		switch here, source := v.here.peek(), v.source.peek(); {
		case min(here, source) >= end:
			return end, nil
		case here < source:
			v.alone(v.here.pop(), OnlyHere)
		case source < here:
			v.alone(v.source.pop(), OnlyAtSource)
		default:
			v.pair(v.source.pop(), v.here.pop())
		}
	}
}

func (v *verifier) pair(source, here mirrors.Digest) {
	v.replace(source.Key)
	if source == here {
		v.Equal++
	} else {
		v.differ(Difference{source.Offset, Changed})
	}
}

func (v *verifier) alone(d mirrors.Digest, how Mismatch) {
	v.replace(d.Key)
	switch {
	case v.unexplained == nil:
		v.differ(Difference{d.Offset, how})
	case d.Tombstone || d.Key == 0:
		v.Compacted++
	case len(v.unexplained) >= maxUnexplained:
		v.unchecked++
	default:
		v.unexplained[d.Key] = Difference{d.Offset, how}
	}
}

// replace notes a later record with a key, which allows compaction to remove the earlier one.
func (v *verifier) replace(key uint64) {
	if _, ok := v.unexplained[key]; ok {
		delete(v.unexplained, key)
		v.Compacted++
	}
}

// forget is called when records that might have explained earlier ones can no longer be read.
func (v *verifier) forget() {
	v.unchecked += int64(len(v.unexplained))
	clear(v.unexplained)
}

// explainFrom looks for later records beyond the compared range. Whatever compaction had seen when the side's last page
// was read lies below that page's end.
func (v *verifier) explainFrom(ctx context.Context, s *side) error {
	for at, end := v.To, s.Stable; at < end && len(v.unexplained) > 0; at = s.Next {
		if err := s.seek(ctx, at); err != nil {
			return err
		}
		if s.Start > at {
			v.forget()
		}
		for _, d := range s.Digests {
			v.replace(d.Key)
		}
	}
	return nil
}

func (v *verifier) differ(d Difference) {
	v.Different++
	at, _ := slices.BinarySearchFunc(v.Differences, d, func(a, b Difference) int { return cmp.Compare(a.Offset, b.Offset) })
	v.Differences = slices.Insert(v.Differences, at, d)
	v.Differences = v.Differences[:min(len(v.Differences), maxDifferences)]
}

func (v *verifier) note(applies bool, format string, args ...any) {
	if applies {
		v.NotCompared = append(v.NotCompared, fmt.Sprintf(format, args...))
	}
}

// side holds the unread part of one side's current page.
type side struct {
	mirrors.Page
	read  Reader
	where string
}

// load reads the page at an offset, or at the log's start if that is later.
func (s *side) load(ctx context.Context, at int64) (err error) {
	for ; ; at = s.Start {
		if s.Page, err = s.read(ctx, at); err != nil {
			return fmt.Errorf("read offset %d %s: %w", at, s.where, err)
		}
		if s.Start <= at {
			s.Next = max(s.Next, at)
			return nil
		}
	}
}

// seek moves on to an offset below the log's end.
func (s *side) seek(ctx context.Context, at int64) error {
	if s.Next <= at {
		if err := s.load(ctx, at); err != nil {
			return err
		}
	}
	if s.Next <= at {
		return fmt.Errorf("read offset %d %s: the leader returned nothing, and its log ends at %d", at, s.where, s.Stable)
	}
	for s.peek() < at {
		s.pop()
	}
	return nil
}

func (s *side) peek() int64 {
	if len(s.Digests) == 0 {
		return math.MaxInt64
	}
	return s.Digests[0].Offset
}

func (s *side) pop() (d mirrors.Digest) {
	d, s.Digests = s.Digests[0], s.Digests[1:]
	return d
}
