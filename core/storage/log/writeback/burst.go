package writeback

import "time"

const (
	// burstTime defines a burst: Config.BurstBytes are written in less than this time.
	burstTime = 5 * time.Second
	// followerTime replaces it for followers without readers, whose direct writes cost no reader anything.
	followerTime = 4 * burstTime
	// samples is how many times the rate is measured within Config.BurstBytes.
	samples = 16
	// burstGrace is how long a burst lasts beyond the time at which its next sample is due.
	burstGrace = time.Second
)

// A meter reports whether the node is in a burst.
type meter struct {
	sampleBytes int64 // 0: there are no bursts

	began time.Time // the current sample
	bytes int64
	took  time.Duration // the last sample; 0 before the first
}

func newMeter(burstBytes int64) meter {
	return meter{sampleBytes: (burstBytes + samples - 1) / samples, began: time.Now()}
}

func (m *meter) add(bytes int64) {
	m.bytes += bytes
	complete := m.sampleBytes > 0 && m.bytes >= m.sampleBytes
	overdue := time.Since(m.began) >= followerTime/samples // a burst after a pause then starts with a new sample
	if complete || overdue {
		m.took = max(time.Since(m.began), 1)
		m.began, m.bytes = time.Now(), 0
	}
}

// fasterThan reports whether the node writes Config.BurstBytes in less than a time.
func (m *meter) fasterThan(limit time.Duration) bool {
	sampleTime := limit / samples
	return m.took > 0 && m.took < sampleTime && time.Since(m.began) < sampleTime+burstGrace
}

// A window holds the newest extents of all logs, and chooses those to evict.
type window struct {
	limit   int64          // in bytes; 0 disables the window
	extents []cachedExtent // oldest first
	bytes   int64          // in extents
}

type cachedExtent struct {
	Extent
	tracker *Tracker
	written time.Time
}

// add records that a log has written e.
func (w *window) add(e Extent, t *Tracker) {
	if w.limit > 0 && e.Bytes > 0 {
		w.extents = append(w.extents, cachedExtent{e, t, time.Now()})
		w.bytes += e.Bytes
	}
}

// nextEviction shrinks the window towards its limit, and stops at the first extent to evict.
func (w *window) nextEviction() (cachedExtent, bool) {
	for len(w.extents) > 0 && w.bytes-w.extents[0].Bytes >= w.limit {
		e := w.extents[0]
		w.extents[0], w.extents = cachedExtent{}, w.extents[1:]
		w.bytes -= e.Bytes
		if !e.tracker.readers.absent() {
			e.tracker.readers.windowStart.Store(e.End)
		}
		inBurst := time.Since(e.written) < burstTime
		if e.Uncached || (inBurst && e.tracker.needsOnlyTheWindow()) {
			return e, true
		}
	}
	return cachedExtent{}, false
}
