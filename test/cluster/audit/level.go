// Package audit judges what a long run leaves behind: its replicas, and its use of resources.
package audit

import (
	"fmt"
	"slices"
)

// MinSamples is the length of the shortest series that LevelsOff accepts.
const MinSamples = 9

// LevelsOff returns an error if the median of the last third of a series exceeds the peak of its first half by more than
// a tenth. That allows for a warm-up, a sawtooth and a late spike.
func LevelsOff(series []int64) error {
	if len(series) < MinSamples {
		return fmt.Errorf("has only %d of %d samples", len(series), MinSamples)
	}
	peak := slices.Max(series[:(len(series)+1)/2])
	last := slices.Sorted(slices.Values(series[len(series)*2/3:]))
	if median := last[len(last)/2]; median > peak+peak/10 {
		return fmt.Errorf("keeps growing, from at most %d to %d: %v", peak, median, series)
	}
	return nil
}

// Accumulates reports whether a series never falls, and rises in each of its thirds. It needs no tolerance, so it finds
// a leak that is small beside the level.
func Accumulates(series []int64) bool {
	last := len(series) - 1
	return len(series) >= MinSamples && slices.IsSorted(series) &&
		series[0] < series[last/3] && series[last/3] < series[last*2/3] && series[last*2/3] < series[last]
}
