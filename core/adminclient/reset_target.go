package adminclient

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/core/parse"
)

// ResetTarget says where a group continues, or a reader begins, in each partition.
type ResetTarget struct {
	kind resetKind
	n    int64 // an offset, a number of offsets, or milliseconds since 1970
}

type resetKind int

const (
	toEarliest resetKind = iota
	toLatest
	toOffset
	toTime
	byOffsets
)

// ParseResetTarget reads earliest, latest, an offset, +N, -N or a time. A time without a zone is in the zone of now.
func ParseResetTarget(typed string, now time.Time) (ResetTarget, error) {
	text := strings.ToLower(parse.Clean(typed))
	switch text {
	case "earliest", "start", "beginning":
		return ResetTarget{kind: toEarliest}, nil
	case "latest", "end":
		return ResetTarget{kind: toLatest}, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		if text[0] == '+' || text[0] == '-' {
			return ResetTarget{byOffsets, n}, nil
		}
		return ResetTarget{toOffset, n}, nil
	}
	at, err := parse.Time(typed, now)
	if errors.Is(err, parse.ErrNotTime) {
		err = fmt.Errorf("%q is not earliest, latest, an offset, +N, -N, or a time such as 2026-01-31T09:00:00Z or -2h", typed)
	}
	if err != nil {
		return ResetTarget{}, err
	}
	return TargetAt(at), nil
}

// TargetAt returns the target for the first record at or after a time.
func TargetAt(t time.Time) ResetTarget {
	return ResetTarget{toTime, max(t.UnixMilli(), 0)} // negative timestamps have other meanings in ListOffsets
}

// Check refuses an offset that may be meant as a time, in a partition with this end.
func (t ResetTarget) Check(end int64) error {
	if t.kind != toOffset {
		return nil
	}
	return parse.CheckOffset(t.n, end, time.Now())
}

// Time returns the time that the target names, if it names one.
func (t ResetTarget) Time() (at time.Time, ok bool) { return time.UnixMilli(t.n), t.kind == toTime }

// IsLatest reports whether the target is the end.
func (t ResetTarget) IsLatest() bool { return t.kind == toLatest }

// Offset returns the offset that the target names, if it names one.
func (t ResetTarget) Offset() (offset int64, ok bool) { return t.n, t.kind == toOffset }

// Inclusive returns the target as the end of a range that includes an offset that it names.
func (t ResetTarget) Inclusive() ResetTarget {
	if t.kind == toOffset && t.n < math.MaxInt64 {
		t.n++
	}
	return t
}

// Within returns the target's offset for a reader without a group: +N counts from the start and -N from the end. atTime
// is the first offset at or after the target's time, or negative if there is none.
func (t ResetTarget) Within(start, end, atTime int64) int64 {
	s := resetState{start: start, end: end, committed: -1, atTime: min(atTime, end)}
	if atTime < 0 {
		s.atTime = end
	}
	if t.n < 0 {
		s.committed = end
	}
	offset, _ := t.in(s)
	return offset
}

// resetState is what a reset needs to know of a partition.
type resetState struct {
	start, end int64
	committed  int64 // -1 if there is none
	atTime     int64 // the first offset at or after the target's time
}

// in returns the new offset, which is within the log. clamped reports that the target is not.
func (t ResetTarget) in(s resetState) (offset int64, clamped bool) {
	switch t.kind {
	case toEarliest:
		offset = s.start
	case toLatest:
		offset = s.end
	case toOffset:
		offset = t.n
	case toTime:
		return max(s.atTime, s.start), false
	case byOffsets:
		from := s.committed
		if from < 0 {
			from = s.start
		}
		offset = from + min(t.n, s.end-from+1) // the limit prevents an overflow
	}
	within := min(max(offset, s.start), s.end)
	return within, within != offset
}
