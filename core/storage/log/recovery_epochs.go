package log

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate/core/storage/log/logfile"
)

// maxCheckedEpochs is how many of the newest epochs Open compares with the log.
const maxCheckedEpochs = 64

// checkEpochs compares the start of each leader epoch with the batches there. The epochs file has no
// checksum, and followers rely on it to truncate.
func (r *recovery) checkEpochs() error {
	all := r.pub.epochs.all()
	v, end := r.pub.view.Load(), r.pub.end.Load()
	for i := len(all) - 1; i >= max(0, len(all)-maxCheckedEpochs); i-- {
		start, next := all[i].Start, end
		if i < len(all)-1 {
			next = all[i+1].Start
		}
		if first := r.pub.start.Load(); start <= first {
			return r.checkEpoch(v, all[i], first, next) // batches before the start may be gone
		}
		if err := r.checkEpoch(v, all[i], start, next); err != nil {
			return err
		}
		if err := r.checkEpoch(v, logfile.EpochStart{Epoch: r.pub.epochs.at(start - 1)}, start-1, start); err != nil {
			return err
		}
	}
	return nil
}

// checkEpoch checks that the first batch in the offsets [at, next) belongs to epoch e.
func (r *recovery) checkEpoch(v *view, e logfile.EpochStart, at, next int64) error {
	if e.Epoch < 0 {
		return nil
	}
	s := v.segments[v.covering(at)]
	sc := s.headers(0, s.size.Load())
	defer sc.Release()
	b, pos, err := s.find(at, sc)
	if r.tolerance != nil && (isDamage(err) || b != nil && b.LeaderEpoch() != e.Epoch) {
		return r.blameEpochs(v, at)
	}
	if _, damaged := errors.AsType[*logfile.Damage](err); damaged {
		return s.corrupt(err)
	}
	if err != nil || b == nil || b.BaseOffset() >= next || b.LeaderEpoch() == e.Epoch {
		return err
	}
	return &CorruptError{File: r.dir.file(logfile.EpochsFile), Reason: fmt.Sprintf("it assigns offset %d to leader epoch %d, but the batch at byte %d of %s has epoch %d", at, e.Epoch, pos, s.name(), b.LeaderEpoch())}
}
