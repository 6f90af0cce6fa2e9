package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"time"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/adminrpc"
)

const (
	// resignPause is the least time between two resignations of a replica that stays damaged. The partitions of a
	// loglet share their leader, and may each prefer another.
	resignPause = time.Minute
	// resignTimeout bounds the wait for the controller, which a repair does not need.
	resignTimeout = 2 * time.Second
	// quietInterruptions is how many attempts in a row may be interrupted before that is reported as an obstacle.
	quietInterruptions = 3
)

// An attempt is one try to repair one replica.
type attempt struct {
	*shared
	skips    []adminrpc.PartitionRange
	spares   []holder
	previous outcome

	others  *others
	logger  *slog.Logger
	skipped []log.Damage
}

// outcome is the result of an attempt.
type outcome struct {
	whole, gone bool
	left        []log.Damage // what it tried in vain
	obstacle    string       // why; empty if no replica has the records
	interrupted int          // attempts in a row
	resigned    time.Time
}

func (a *attempt) run(ctx context.Context, id ID) outcome {
	own, ok := a.broker.Replica(id)
	if !ok {
		return outcome{gone: !a.broker.Assigned(id)}
	}
	a.others, a.logger = a.othersOf(own, a.spares), a.log.With("topic", own.Topic, "partition", id.Partition)
	o, damage := outcome{resigned: a.previous.resigned}, own.Log.Damage()
	if own.Leads && len(damage) > 0 && time.Since(o.resigned) >= resignPause && a.resign(ctx, own, damage) {
		o.resigned = time.Now()
	}
	err := own.Log.Repair(ctx, log.RepairPolicy{
		Others: a.others.sources(), Compacted: own.Compacted, CatchingUp: !slices.Contains(own.InSync, a.cfg.BrokerID),
		Skip: a.skip, BeforeSkip: a.beforeSkip, BeforeZeroing: a.beforeZeroing,
	})
	if errors.Is(err, log.ErrFailed) {
		own.Owner.Failed("repair", err)
	}
	if errors.Is(err, log.ErrNoWholeCopy) {
		err = cmp.Or(a.others.inconclusive, err) // the replica that has not answered may have one
	}
	own.Owner.Rewritten()
	o.whole = !own.Log.NeedsRepair()
	o.left = slices.DeleteFunc(own.Log.Damage(), func(d log.Damage) bool { return !slices.Contains(damage, d) })
	if obstacle := cmp.Or(err, a.others.inconclusive); obstacle != nil {
		o.obstacle = obstacle.Error()
	}
	if errors.Is(err, log.ErrRepairInterrupted) {
		o.interrupted = a.previous.interrupted + 1
	}
	if ctx.Err() == nil {
		a.announce(o)
	}
	return o
}

// resign reports whether it has asked for another leader.
func (a *attempt) resign(ctx context.Context, own Replica, damage []log.Damage) bool {
	successor, ok := a.others.successor(ctx, damage)
	if !ok {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, resignTimeout)
	defer cancel()
	if err := own.Owner.Resign(ctx, own.LeaderEpoch, successor); err != nil {
		a.logger.Warn("cannot hand over the leadership of a damaged replica", "successor", successor, "error", err)
		return false
	}
	a.logger.Warn("handing over the leadership of a damaged replica", "successor", successor)
	return true
}

// skip implements log.RepairPolicy.Skip. It agrees only if the operator has named all the offsets, and every replica has
// answered.
func (a *attempt) skip(from, to int64) bool {
	return a.others.inconclusive == nil && slices.ContainsFunc(a.skips, func(r adminrpc.PartitionRange) bool { return r.First <= from && to-1 <= r.Last })
}

// beforeSkip implements log.RepairPolicy.BeforeSkip.
func (a *attempt) beforeSkip(skipped []log.Damage) error {
	if slices.ContainsFunc(skipped, func(d log.Damage) bool { return d.Bytes > 0 }) {
		first, last := skipped[0], skipped[len(skipped)-1]
		err := a.others.own.Owner.SetAside(first.File, fmt.Sprintf("an operator skipped the damaged offsets %d to %d", first.From, last.To-1))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	a.skipped = append(a.skipped, skipped...)
	return nil
}

// beforeZeroing implements log.RepairPolicy.BeforeZeroing.
func (a *attempt) beforeZeroing(file string) error {
	return a.others.own.Owner.LinkAside(file, "the disk could not read a part of it, and no other replica supplied those records")
}

// announce logs what has changed since the previous attempt.
func (a *attempt) announce(o outcome) {
	for _, d := range a.skipped {
		if !slices.ContainsFunc(o.left, func(left log.Damage) bool { return left.From < d.To && d.From < left.To }) {
			a.metrics.skipped.Add(float64(d.To - d.From))
			a.logger.Warn("skipped damaged records", "first_offset", d.From, "last_offset", d.To-1)
		}
	}
	switch {
	case o.whole:
		a.logger.Info("replica is repaired")
	case (o.obstacle == "") == (a.previous.obstacle == "") && slices.Equal(o.left, a.previous.left):
	case o.obstacle != "":
		a.logger.Warn("cannot repair a damaged replica yet; retrying", "error", o.obstacle)
	case len(o.left) > 0:
		a.logger.Error("no replica has a good copy of damaged records; see quorate cluster health", "first_offset", o.left[0].From, "last_offset", o.left[0].To-1, "ranges", len(o.left))
	}
}
