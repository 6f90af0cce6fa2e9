package log

import (
	"cmp"
	"time"
)

// maxLead is how far a timestamp may be ahead of the cluster's time before it counts as one from the future. It is a little
// more than the default of message.timestamp.after.max.ms admits.
const maxLead = time.Hour + time.Minute

// IsFuture reports whether a timestamp in milliseconds is too far ahead of now to tell the age of its record.
func IsFuture(timestamp int64, now time.Time) bool {
	return timestamp > now.Add(maxLead).UnixMilli()
}

// Stretch is a run of records that age together.
type Stretch struct {
	Start, End int64 // End is the offset after it
	Newest     int64 // the time from which their age counts, in milliseconds, or -1
	// Written estimates when they were written, in milliseconds, without trusting Newest. It is 0 if nothing is known.
	Written int64
}

// IsHeldUp reports whether the records would be older than age by now, but for a timestamp from the future.
func (s Stretch) IsHeldUp(age time.Duration, now time.Time) bool {
	isOld := s.Written > 0 && now.Sub(time.UnixMilli(s.Written)) > age
	return s.Start < s.End && isOld && IsFuture(s.Newest, now)
}

// Oldest returns the segment that retention deletes next.
func (l *Log) Oldest() Stretch {
	v := l.pub.view.Load()
	return l.stretchOf(v, v.covering(l.Start()))
}

// FirstTooYoung returns the segment at which compaction stops because of CleanPolicy.MinLag, if there is one.
func (l *Log) FirstTooYoung(minLag time.Duration) (_ Stretch, ok bool) {
	v, now := l.pub.view.Load(), l.dir.clock.Reached()
	for i, s := range v.segments {
		if (CleanPolicy{MinLag: minLag}).tooYoung(s, now) {
			return l.stretchOf(v, i), true
		}
	}
	return Stretch{}, false
}

func (l *Log) stretchOf(v *view, i int) Stretch {
	s := v.segments[i]
	written := s.begun.Load()
	if i+1 < len(v.segments) { // the next segment began when this one was complete
		written = cmp.Or(v.segments[i+1].begun.Load(), written)
	}
	return Stretch{Start: max(s.base, l.Start()), End: l.pub.boundOf(v, i), Newest: s.newest(), Written: written}
}
