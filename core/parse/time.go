package parse

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// ErrNotTime is returned, wrapped, for a text in none of the forms that Time reads.
var ErrNotTime = errors.New("not a time (examples: 2026-01-31T09:00:00Z, -2h)")

// Time reads a point in time: a date with or without a time of day and a zone, -7d or "7d ago", now, or @ and a Unix
// time. A time without a zone is in the zone of now.
func Time(text string, now time.Time) (time.Time, error) {
	text = normalize(text)
	upper := strings.ToUpper(text)
	switch {
	case upper == "NOW":
		return now, nil
	case strings.HasSuffix(upper, " AGO"):
		return before("-"+text[:len(text)-len(" AGO")], now)
	case strings.HasPrefix(text, "-"):
		return before(text, now)
	case strings.HasPrefix(text, "@"):
		if n, err := strconv.ParseUint(text[1:], 10, 63); err == nil {
			return unixTime(int64(n)), nil
		}
	}
	stamp := strings.Replace(upper, " UTC", "Z", 1)
	for _, clock := range []string{"T15:04:05", " 15:04:05", "T15:04", " 15:04"} { // seconds may have a fraction
		if wall, err := time.Parse(time.DateOnly+clock, stamp); err == nil {
			return inZone(text, wall, now.Location())
		}
		for _, zone := range []string{"Z07:00", "Z0700", "Z07", " Z07:00", " Z0700"} {
			if t, err := time.Parse(time.DateOnly+clock+zone, stamp); err == nil {
				return t, nil
			}
		}
	}
	if t, err := time.ParseInLocation(time.DateOnly, stamp, now.Location()); err == nil {
		return t, nil
	}
	return time.Time{}, fmt.Errorf("%q is %w", text, ErrNotTime)
}

func before(duration string, now time.Time) (time.Time, error) {
	d, err := Duration(duration)
	return now.Add(d), err
}

// unixTime tells seconds, milliseconds, microseconds and nanoseconds apart by size, which is right from 1974 to 5138.
func unixTime(n int64) time.Time {
	switch {
	case n < 1e11:
		return time.Unix(n, 0)
	case n < 1e14:
		return time.UnixMilli(n)
	case n < 1e17:
		return time.UnixMicro(n)
	}
	return time.Unix(0, n)
}

// inZone returns the moment at which the zone's clocks show wall. On a day when they are changed, there may be two or none.
func inZone(text string, wall time.Time, zone *time.Location) (time.Time, error) {
	withOffsetAt := func(at time.Time) (t time.Time, exists bool) {
		_, assumed := at.In(zone).Zone()
		t = wall.Add(-time.Duration(assumed) * time.Second)
		_, actual := t.In(zone).Zone()
		return t.In(time.FixedZone("", assumed)), actual == assumed
	}
	first, firstExists := withOffsetAt(wall.Add(-day))
	second, secondExists := withOffsetAt(wall.Add(day))
	switch {
	case first.Equal(second), firstExists && !secondExists:
		return first, nil
	case secondExists && !firstExists:
		return second, nil
	}
	return time.Time{}, &AmbiguousError{
		text,
		Reading{"the zone before that day's clock change", first.Format(time.RFC3339Nano)},
		Reading{"the zone after it", second.Format(time.RFC3339Nano)},
	}
}

// CheckOffset refuses an offset that lies beyond the end of its partition and looks like a time: a Unix time, or a date
// such as 20260131. Moving to the nearest offset would skip the very records that were asked for.
func CheckOffset(offset, end int64, now time.Time) error {
	if offset <= end {
		return nil
	}
	text, at := strconv.FormatInt(offset, 10), unixTime(offset).In(now.Location())
	for _, layout := range []string{"20060102", "2006010215", "200601021504", "20060102150405"} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil && plausible(t, now) {
			at = t
		}
	}
	if !plausible(at, now) {
		return nil
	}
	return &AmbiguousError{
		text,
		Reading{"the time", at.Format(time.RFC3339Nano)},
		Reading{fmt.Sprintf("an offset beyond the partition's end at %d", end), "end"},
	}
}

// plausible reports whether records may be from t. That excludes 1000000000 and 9999999999, which scripts use for the end.
func plausible(t, now time.Time) bool { return t.Year() >= 2002 && t.Year() <= now.Year()+5 }
