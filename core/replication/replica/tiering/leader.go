package tiering

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/storage/remotelog"
)

// leader moves a partition's pointer while this broker leads it. Each step moves it at most once, and the image that
// shows the move causes the next step.
type leader struct {
	*partition
	uploader uploader
	expirer  expirer
	sweeper  sweeper
	repairer repairer
	trimmer  *trimmer
	failures backoff

	listens atomic.Bool // new records should cause a step
	failure atomic.Pointer[failure]
	oldest  atomic.Pointer[datedChunk] // a copy of the expirer's; nil or zero if it is unknown
}

func (l *leader) step(ctx context.Context) (wait time.Duration) {
	l.listens.Store(true) // before the high watermark is read
	t := l.begin(ctx)
	if t == nil {
		l.listens.Store(false)
		l.failure.Store(nil)
		l.uploader.rest()
		l.losses.forget()
		return never
	}
	wait, err := l.decide(ctx, t)
	if err == nil {
		l.failures = 0
		l.failure.Store(nil)
		return wait
	}
	if isLost(err) {
		l.losses.retry(damagedChunk(err))
	}
	if t.attempt != (remotelog.Name{}) {
		l.sweeper.noteFailed(t.attempt)
	}
	if !errors.Is(err, errOutdated) && t.check() == nil && ctx.Err() == nil {
		l.failure.Store(&failure{err, time.Now()})
		if l.uploads.allow() {
			l.logger.Warn("tiered storage is failing; records stay on the disks meanwhile", "error", err)
		}
	}
	l.listens.Store(false)
	return l.failures.next()
}

func (l *leader) decide(ctx context.Context, t *turn) (wait time.Duration, err error) {
	p, policy, log := t.pointer, t.replica.Policy, t.replica.Log
	switch {
	case p.Off && policy.Enabled && log.End() > 0:
		return never, t.activate(ctx)
	case p.Off:
		l.uploader.rest()
		return l.sweeper.step(ctx, t)
	case t.restored():
		return never, t.verify(ctx)
	case policy.turnsOff():
		moved, err := l.turnOff(ctx, t)
		if moved {
			return never, err
		}
		wait, failed := l.maintain(ctx, t)
		return min(wait, offPoll), cmp.Or(err, failed)
	}
	return l.maintain(ctx, t)
}

// maintain repairs, sweeps, expires and uploads. A failure of one of these does not block the others.
func (l *leader) maintain(ctx context.Context, t *turn) (time.Duration, error) {
	if t.replica.Withheld {
		return never, nil
	}
	untilRepair, repairErr := l.repairer.step(ctx, t)
	if err := t.check(); err != nil {
		return 0, err
	}
	if t.replica.Log.Start() > t.pointer.End {
		return never, t.closeGap(ctx)
	}
	tail, err := t.replica.Log.SegmentsFrom(t.pointer.End)
	if err != nil {
		return 0, err
	}
	end, untilUpload := l.uploader.plan(t, tail)
	untilSweep, sweepErr := l.sweeper.step(ctx, t)
	next, expiryErr := l.expirer.next(t, tail)
	l.oldest.Store(new(l.expirer.oldest))
	switch {
	case next != nil:
		err = t.commit(ctx, *next)
	case end > t.pointer.End:
		err = l.uploader.upload(ctx, t, end)
	}
	return min(untilUpload, untilSweep, untilRepair), cmp.Or(repairErr, err, expiryErr, sweepErr)
}
