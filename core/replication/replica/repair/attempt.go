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
	"github.com/quorate/quorate/core/view/storage"
)

const (
	// resignPause is the least time between two resignations of a replica that stays damaged. The partitions of a
	// loglet share their leader, and may each prefer another.
	resignPause = time.Minute
	// resignTimeout bounds the wait for the controller, which a repair does not need.
	resignTimeout = 2 * time.Second
)

// An attempt is one try to repair one replica.
type attempt struct {
	*shared
	skips    []storage.PartitionRange
	previous outcome

	others  *others
	logger  *slog.Logger
	aside   string // the last file that was set aside
	skipped []log.Damage
}

// outcome is the result of an attempt.
type outcome struct {
	whole, gone bool
	left        []log.Damage // what it tried in vain
	obstacle    string       // why; empty if no replica has the records
	resigned    time.Time
}

func (a *attempt) run(ctx context.Context, id ID) outcome {
	own, ok := a.broker.Replica(id)
	if !ok {
		return outcome{gone: !a.broker.Assigned(id)}
	}
	a.others, a.logger = a.othersOf(own), a.log.With("topic", own.Topic, "partition", id.Partition)
	o, damage := outcome{resigned: a.previous.resigned}, own.Log.Damage()
	if own.Leads && len(damage) > 0 && time.Since(o.resigned) >= resignPause && a.resign(ctx, own, damage) {
		o.resigned = time.Now()
	}
	policy := log.RepairPolicy{Others: a.others.piece, Compacted: own.Compacted}
	if len(a.skips) > 0 {
		policy.Skip = a.skip
	}
	err := own.Log.Repair(ctx, policy)
	if errors.Is(err, log.ErrFailed) {
		own.Owner.Failed("repair", err)
	}
	own.Owner.Rewritten()
	o.whole = !own.Log.NeedsRepair()
	o.left = slices.DeleteFunc(own.Log.Damage(), func(d log.Damage) bool { return !slices.Contains(damage, d) })
	if obstacle := cmp.Or(err, a.others.doubt); obstacle != nil {
		o.obstacle = obstacle.Error()
	}
	if ctx.Err() == nil {
		a.announce(o, err)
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

// skip implements log.RepairPolicy.Skip. It agrees only if the operator has named all of d, and every replica has
// said that it lacks it.
func (a *attempt) skip(d log.Damage) (bool, error) {
	named := slices.ContainsFunc(a.skips, func(r storage.PartitionRange) bool { return r.First <= d.From && d.To-1 <= r.Last })
	if !named || a.others.doubt != nil {
		return false, nil //nolint:nilerr // the doubt becomes the outcome's obstacle
	}
	if d.Bytes > 0 && a.aside != d.File {
		err := a.others.own.Owner.SetAside(d.File, fmt.Sprintf("an operator skipped the damaged offsets %d to %d", d.From, d.To-1))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
		a.aside = d.File
	}
	a.skipped = append(a.skipped, d)
	return true, nil
}

// announce logs what has changed since the previous attempt.
func (a *attempt) announce(o outcome, err error) {
	if err == nil {
		for _, d := range a.skipped {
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
