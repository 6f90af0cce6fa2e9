package log

import (
	"errors"

	"github.com/quorate/quorate/core/log/logfile"
)

// WithUnsafeTruncate makes Open end a log at the first damage instead of refusing it,
// whatever had been on stable storage behind it. Of the other files it makes those anew
// that can be. It reads all of the log, with its CRCs; leader epochs are in none, so
// those above leaderEpoch, the partition's latest, are damage.
func WithUnsafeTruncate(leaderEpoch int32) Option {
	return func(o *options) { o.salvage, o.maxEpoch = true, leaderEpoch }
}

// goesOn tells if Open goes on without what err says is damaged.
func (r *recovery) tolerates(err error) bool {
	damage, ok := errors.AsType[*CorruptError](err)
	if !ok || !r.salvage {
		return false
	}
	r.dir.log.Error("going on without what is damaged", "dir", r.dir.path, "file", damage.File, "position", damage.Offset, "reason", damage.Reason)
	return true
}

// readCheckpoint reads what the log remembers. If that is damaged, and Open is to go on,
// it is what the segments say; recoveryPoint -1 is in no file, so that one is written.
func (r *recovery) readCheckpoint(bases []int64) (logfile.Checkpoint, error) {
	c, err := logfile.ReadCheckpoint(r.dir.fsys, r.dir.path)
	if !r.tolerates(err) {
		return c, err
	}
	c = logfile.Checkpoint{RecoveryPoint: -1, Gaps: true}
	if len(bases) > 0 {
		c.Start = bases[0]
	}
	return c, nil
}

// readEpochs reads where the leader epochs begin. For a log that is truncated at its
// damage they are read from its batches: what the file says could only make one more
// batch look damaged.
func (r *recovery) readEpochs() ([]logfile.EpochStart, error) {
	epochs, err := logfile.ReadEpochs(r.dir.fsys, r.dir.path)
	if r.tolerates(err) || err == nil && r.salvage {
		return nil, nil
	}
	return epochs, err
}

// forget makes it durable that no more is known of the log than what Open has found. It
// had begun at start, and been on stable storage up to known.
func (r *recovery) reportLoss(start, known int64) error {
	if !r.salvage {
		return nil
	}
	if now := r.pub.start.Load(); now > start {
		r.dir.log.Error("the beginning of the log is not there: records that were acknowledged are lost",
			"dir", r.dir.path, "start_offset", now, "known_start_offset", start)
	}
	end := r.pub.end.Load()
	if end >= known {
		return nil
	}
	r.dir.log.Error("the log was truncated at its damage: records that were acknowledged are lost",
		"dir", r.dir.path, "end_offset", end, "known_end_offset", known)
	return r.journal.barrier()
}
