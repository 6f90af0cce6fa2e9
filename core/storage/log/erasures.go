package log

import "sync/atomic"

// Compacted says how far compaction has changed a log. A reader that keeps a copy learns from it whether a gap may
// have held a tombstone.
type Compacted struct {
	// Opened is when the log was opened, in nanoseconds. Erased covers only the time since then.
	Opened int64
	// Clean is the offset before which no key occurs twice.
	Clean int64
	// Erased is the offset after the last expired tombstone that was removed, or 0. It rises before readers see the gap.
	Erased int64
}

// erasures tracks the removal of expired tombstones.
type erasures struct {
	since int64
	end   atomic.Int64
}

// note needs no compare-and-swap, because one compaction runs at a time.
func (e *erasures) note(offset int64) { e.end.Store(max(e.end.Load(), offset+1)) }

// Compacted returns how far compaction has changed the log.
func (l *Log) Compacted() (c Compacted, err error) {
	err = l.maintain(func(m maintainer) error {
		c = Compacted{Opened: l.pub.erased.since, Clean: m.syncer.checkpoint.Clean, Erased: l.pub.erased.end.Load()}
		return nil
	})
	return c, err
}
