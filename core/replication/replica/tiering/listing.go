package tiering

import (
	"context"
	"math"
	"slices"
)

// maxUpcoming bounds a listing's memory. A quiet partition takes ten days to expire that many chunks.
const maxUpcoming = 1000

// A listing finds expired chunks for a sweeper. Chunks that must be kept pile up at the front of the folder, and make it
// costly to list. Once there are many, the listing reads the whole folder and caches the result for later sweeps.
type listing struct {
	crowded  bool
	upcoming []listed // by End
}

// upTo returns the chunks that end at or before an offset, and perhaps others. Unless all is set, it may leave out
// those that an earlier sweep has dealt with.
func (l *listing) upTo(ctx context.Context, t *turn, end int64, all bool) ([]listed, error) {
	if n := len(l.upcoming); n > 0 && !all && end < l.upcoming[n-1].End {
		return l.upcoming, nil
	}
	l.upcoming = nil
	if !l.crowded || all {
		return t.list(ctx, end)
	}
	return t.list(ctx, math.MaxInt64)
}

// swept updates the cache after a sweep up to start. chunks is the result of upTo, and deleted is how many of them are gone.
func (l *listing) swept(t *turn, chunks []listed, start int64, deleted int) {
	later := slices.DeleteFunc(slices.Clone(chunks), func(c listed) bool { return c.End <= start })
	if len(l.upcoming) == 0 {
		l.crowded = len(chunks)-len(later)-deleted >= sortedAfter
	}
	if l.crowded {
		later = slices.DeleteFunc(later, func(c listed) bool { return c.End > t.pointer.End }) // later uploads may sort before these
		slices.SortFunc(later, byEnd)
		l.upcoming = slices.Clone(later[:min(len(later), maxUpcoming)])
	}
}
