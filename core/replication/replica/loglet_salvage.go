package replica

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/record"
)

// errSuperseded means that a log has continued without the batches that a backend has for it.
var errSuperseded = errors.New("the log has other records than the backend's")

// Salvage implements loglet.Partition.
func (c carried) Salvage(batches []byte) error {
	return c.attached(func(r *onLoglet) error {
		return salvage(r.log, batches, r.highWatermark.Load(), r.chores.Truncated)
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
// epoch: their leader had every committed record before it appended. cutting is called before such a cut.
func salvage(l *log.Log, batches []byte, committed int64, cutting func(to int64)) error {
	for len(batches) > 0 {
		b, rest, err := record.Next(batches)
		if err != nil {
			return err
		}
		batches = rest
		switch base := b.BaseOffset(); {
		case base >= l.End():
		case base < l.Start() || l.EpochAt(base) == b.LeaderEpoch():
			continue
		case base < committed || l.EpochAt(l.End()-1) >= b.LeaderEpoch():
			return fmt.Errorf("offset %d: %w", base, errSuperseded)
		default:
			cutting(base)
			if err := l.Truncate(base); err != nil {
				return err
			}
		}
		if err := appendSalvaged(l, b); err != nil {
			return err
		}
	}
	return nil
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
