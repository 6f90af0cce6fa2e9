package tiering

import (
	"slices"
	"time"

	"github.com/quorate/quorate/core/storage/log"
)

// dates estimates the age of segments that have a timestamp from the future, which would otherwise neither be uploaded nor
// leave the disk. The estimates decide only where records are kept, and never when they expire.
type dates struct {
	// noticed holds when such a segment was first seen, in milliseconds, by its end. One that grows is thus dated again.
	noticed map[int64]int64
}

// correct returns segments with an estimate in place of each timestamp from the future. That is when it was first seen, or the
// time of a later segment if that is earlier, so that a restart does not make it young again. now is the cluster's time.
func (d *dates) correct(segments []log.SegmentInfo, now time.Time) []log.SegmentInfo {
	isFuture := func(s log.SegmentInfo) bool { return log.IsFuture(s.Newest, now) }
	before := d.noticed
	d.noticed = nil
	if !slices.ContainsFunc(segments, isFuture) {
		return segments
	}
	d.noticed = map[int64]int64{}
	corrected := slices.Clone(segments)
	next := now.UnixMilli()
	for i, s := range slices.Backward(segments) {
		if isFuture(s) {
			noticed, ok := before[s.End]
			if !ok {
				noticed = now.UnixMilli()
			}
			d.noticed[s.End] = noticed
			corrected[i].Newest = min(noticed, next)
		}
		if corrected[i].Newest >= 0 {
			next = corrected[i].Newest
		}
	}
	return corrected
}
