package log

import (
	"errors"

	"github.com/quorate/quorate/core/storage/log/logfile"
)

// WithUnsafeTruncate makes Open truncate the log at the first damage instead of failing,
// even if durable records follow. Open then verifies the whole log and rebuilds the other
// files where it can. No CRC covers leader epochs, so any epoch above leaderEpoch, the
// partition's latest, counts as damage.
func WithUnsafeTruncate(leaderEpoch int32) Option {
	return func(o *options) { o.salvage, o.maxEpoch = true, leaderEpoch }
}

// WithStartKept makes a missing first segment a *CorruptError even with WithUnsafeTruncate. A log with other replicas
// needs that: once it leads, they would delete their records up to its new start.
func WithStartKept() Option { return func(o *options) { o.keepStart = true } }

// WithBeforeCut makes Open call f with the segments that it is about to shorten or remove. Only the first may be shortened, so f
// may link the others. An error leaves them.
func WithBeforeCut(f func(files []string) error) Option {
	return func(o *options) { o.beforeCut = f }
}

// announceCut calls beforeCut for a cut of the first of segments, unless it only removes a torn write.
func (r *recovery) announceCut(segments []*segment, position, end int64) error {
	if r.beforeCut == nil {
		return nil
	}
	if torn, err := r.onlyTorn(segments, position, end); err != nil || torn {
		return err
	}
	var files []string
	for _, s := range segments {
		files = append(files, s.name())
	}
	return r.beforeCut(files)
}

func (r *recovery) onlyTorn(segments []*segment, position, end int64) (bool, error) {
	switch {
	case r.tolerance == nil, r.aheadOfMetadata(segments[0], position):
		return false, nil
	case end >= r.tolerance.Committed:
		return true, nil
	case len(segments) > 1:
		return false, nil
	}
	w := r.pub.walk(segments[0], none)
	defer w.release()
	w.offset, w.newEpochs = end, 0
	_, next, err := w.intactAfter(position)
	return next == none, err
}

// aheadOfMetadata reports whether the batch at position is intact, but has an epoch above Tolerance.MaxEpoch. Either the epoch
// is damaged, or the metadata has gone back and the batch was acknowledged.
func (r *recovery) aheadOfMetadata(s *segment, position int64) bool {
	sc := &logfile.Scanner{File: s.file, Pos: position, Limit: s.size.Load(), MaxBatch: r.dir.maxBatch, Verify: true}
	b, _, err := sc.Next()
	return err == nil && b != nil && b.LeaderEpoch() > r.tolerance.MaxEpoch
}

// tolerates reports whether err is damage that salvaging skips, and logs it if so.
func (r *recovery) tolerates(err error) bool {
	damage, ok := errors.AsType[*CorruptError](err)
	if !ok || !r.salvage {
		return false
	}
	r.dir.log.Error("skipping a damaged file", "dir", r.dir.path, "file", damage.File, "position", damage.Offset, "reason", damage.Reason)
	return true
}

// readCheckpoint reads log-checkpoint. When salvaging, it reconstructs a damaged checkpoint from the
// segments. The impossible recovery point -1 forces the file to be rewritten.
func (r *recovery) readCheckpoint(bases []int64) (logfile.Checkpoint, error) {
	c, err := logfile.ReadCheckpoint(r.dir.fsys, r.dir.path)
	missing := r.keepStart && err == nil && c == logfile.Checkpoint{} && len(bases) > 0 && bases[0] > 0
	if !missing && !r.tolerates(err) {
		return c, err
	}
	c = logfile.Checkpoint{RecoveryPoint: -1, Gaps: true}
	if len(bases) > 0 {
		c.Start = bases[0]
	}
	if r.keepStart {
		c.Start = min(c.Start, r.startOfEpochs())
	}
	return c, nil
}

// startOfEpochs returns the log's start according to leader-epoch-checkpoint, or 0 if that file cannot tell.
func (r *recovery) startOfEpochs() int64 {
	epochs, err := logfile.ReadEpochs(r.dir.fsys, r.dir.path)
	if err != nil || len(epochs) == 0 {
		return 0
	}
	return epochs[0].Start
}

// readEpochs reads the leader epochs. Salvaging rebuilds them from the batches instead, because the
// file could only make more batches look damaged.
func (r *recovery) readEpochs() ([]logfile.EpochStart, error) {
	epochs, err := logfile.ReadEpochs(r.dir.fsys, r.dir.path)
	if r.tolerates(err) || err == nil && r.salvage {
		return nil, nil
	}
	return epochs, err
}

// reportLoss logs what salvaging lost from a log that had held the offsets [start, known), and
// invalidates a recovery point beyond the new end.
func (r *recovery) reportLoss(start, known int64) error {
	if !r.salvage {
		return nil
	}
	if now := r.pub.start.Load(); now > start {
		r.dir.log.Error("the start of the log is missing; acknowledged records are lost",
			"dir", r.dir.path, "start_offset", now, "known_start_offset", start)
	}
	end := r.pub.end.Load()
	if end >= known {
		return nil
	}
	r.dir.log.Error("truncated the damaged log; acknowledged records are lost",
		"dir", r.dir.path, "end_offset", end, "known_end_offset", known)
	return r.journal.barrier()
}
