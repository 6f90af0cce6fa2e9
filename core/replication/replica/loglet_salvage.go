package replica

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/record"
)

var (
	// errSuperseded means that a log has continued without the batches that a backend has for it.
	errSuperseded = errors.New("the log has other records than the backend's")
	// errOtherHistory means that a backend has continued without records that a log must keep. None of its later batches
	// belongs in that log, even if their offsets fit.
	errOtherHistory = errors.New("the backend's log has another history of the partition")
)

// Salvage implements loglet.Partition.
func (c carried) Salvage(batches []byte) error {
	return c.removing(func(r *onLoglet) error {
		return salvage(r.log, batches, r.highWatermark.Load(), r.removeTail)
	})
}

// Copy implements loglet.Partition.
func (c carried) Copy() election.Copy {
	r := c.r
	r.mu.Lock()
	defer r.mu.Unlock()
	own := election.Copy{LastEpoch: -1, End: r.log.End(), HighWatermark: r.highWatermark.Load(), LossRisk: r.host.risks.Of(r.key.dirID())}
	if own.End > r.log.Start() {
		own.LastEpoch = r.log.EpochAt(own.End - 1)
	}
	return own
}

// salvage makes l hold batches from a backend's log, which may not be committed. They replace records of an earlier
// epoch from committed on, because their leader had every committed record before it appended. That does not hold for a
// store that has gone back, so cut must remove those records through a discarder.
func salvage(l *log.Log, batches []byte, committed int64, cut func(from int64) error) error {
	for b, err := range record.Split(batches) {
		if err != nil {
			return err
		}
		base := b.BaseOffset()
		switch {
		case base >= l.End():
		case skipsEpoch(l, base, b.LeaderEpoch()):
			return fmt.Errorf("offset %d: %w", base, errOtherHistory)
		case base < l.Start() || holds(l, b):
			continue
		case l.EpochAt(l.End()-1) > b.LeaderEpoch():
			return fmt.Errorf("offset %d: %w", base, errSuperseded)
		case base < committed || l.EpochAt(l.End()-1) == b.LeaderEpoch():
			return fmt.Errorf("offset %d: %w", base, errOtherHistory)
		default:
			if err := cut(base); err != nil {
				return err
			}
		}
		if err := appendSalvaged(l, b); err != nil {
			return err
		}
	}
	return nil
}

// skipsEpoch reports whether l has deleted the record at an offset without having reached the epoch that a backend has there.
// Its start then belongs to another history, and would delete the backend's records.
func skipsEpoch(l *log.Log, offset int64, epoch int32) bool {
	latest := l.LatestEpoch()
	return offset < l.Start() && latest >= 0 && latest < epoch
}

// holds reports whether l has b. A store that has lost the start of a term repeats its leader epoch, so the epoch alone
// does not show that.
func holds(l *log.Log, b record.Batch) bool {
	base := b.BaseOffset()
	if l.EpochAt(base) != b.LeaderEpoch() {
		return false
	}
	own, err := l.Read(base, base+1, 1, true)
	if err != nil || len(own) == 0 { // damage is left to a repair, and compaction may have removed the batch
		return true
	}
	return !log.FingerprintOf(own).Differs(log.FingerprintOf(b))
}

func appendSalvaged(l *log.Log, b record.Batch) error {
	if l.LatestEpoch() > b.LeaderEpoch() {
		return fmt.Errorf("offset %d: %w", b.BaseOffset(), errSuperseded)
	}
	if err := checkFromBackend(l, b); err != nil {
		return err
	}
	room, err := l.Reserve(len(b), nil)
	if err == nil {
		_, err = l.AppendAsFollower(b, &room)
	}
	return err
}
