package repair

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/storage/log"
)

// Pace holds the settings of the background scrubber.
type Pace struct {
	// Interval is the time from the start of one pass to the start of the next; 0 turns the scrubber off.
	Interval time.Duration
	// BytesPerSecond limits its reads; 0 means no limit.
	BytesPerSecond int64
}

const (
	// tick is how often a waiting scrubber looks at its settings.
	tick = time.Second
	// saveInterval bounds the work that a crash makes the scrubber repeat.
	saveInterval = 30 * time.Second
	// seekBytes is the least that a read counts, so that thousands of small files are paced too.
	seekBytes = 32 << 10
)

var errTurnedOff = errors.New("the scrubber is turned off")

// scrubber reads all local replicas in the order of their IDs, again and again. Its goroutine owns it.
type scrubber struct {
	*shared
	repairer *Repairer

	now, saved progress
	savedAt    time.Time
}

func (s *scrubber) run(ctx context.Context) {
	s.load()
	for _, d := range s.now.Damage { // logs forget their damage when they are closed
		if own, ok := s.broker.Replica(d.ID); ok {
			_ = s.scrub(own, d.Offset, d.Offset+1, func(log.Scrubbed) error { return ctx.Err() }) // logged
		}
	}
	for ctx.Err() == nil {
		interval := s.broker.Pace().Interval
		if interval > 0 && (s.now.Passing || time.Since(s.now.Began).Abs() >= interval) {
			s.pass(ctx)
		}
		s.saveIfDue(false)
		sleep.For(ctx, tick)
	}
	s.saveIfDue(true)
}

// pass starts or continues a pass.
func (s *scrubber) pass(ctx context.Context) {
	if !s.now.Passing {
		s.now.Began, s.now.Passing, s.now.Next = time.Now(), true, place{}
	}
	for _, id := range slices.SortedFunc(s.broker.IDs(), ID.compare) {
		own, ok := s.broker.Replica(id)
		if !ok || id.compare(s.now.Next.ID) < 0 {
			continue
		}
		if id != s.now.Next.ID {
			s.now.Next = place{ID: id}
		}
		err := s.scrub(own, s.now.Next.Offset, own.Log.End(), func(step log.Scrubbed) error {
			s.now.Next.Offset = step.Offset
			return s.pay(ctx, max(step.Bytes, seekBytes))
		})
		if ctx.Err() != nil || errors.Is(err, errTurnedOff) {
			return
		}
	}
	s.now.Passing, s.now.Completed = false, time.Now().Unix() //nolint:forbidigo // a date
	s.metrics.passed.Set(float64(s.now.Completed))
}

// pay waits for as long as n bytes take at the current pace.
func (s *scrubber) pay(ctx context.Context, n int64) error {
	for n > 0 && ctx.Err() == nil {
		s.saveIfDue(false)
		pace := s.broker.Pace()
		if pace.Interval <= 0 {
			return errTurnedOff
		}
		part := min(n, cmp.Or(pace.BytesPerSecond, n))
		sleep.For(ctx, timeFor(part, pace.BytesPerSecond))
		n -= part
	}
	return ctx.Err()
}

// scrub is log.Log.Scrub with the accounting and the handling of errors that all scrubs share.
func (s *shared) scrub(own Replica, from, upTo int64, f func(log.Scrubbed) error) error {
	var stopped error
	err := own.Log.Scrub(from, upTo, func(step log.Scrubbed) error {
		s.metrics.scrubbed.Add(float64(step.Bytes))
		stopped = f(step)
		return stopped
	})
	switch {
	case err == nil, stopped != nil, errors.Is(err, log.ErrClosed):
		return stopped
	case errors.Is(err, log.ErrFailed):
		own.Owner.Failed("scrub", err)
	default:
		s.log.Warn("cannot scrub a replica", "topic", own.Topic, "partition", own.ID.Partition, "error", err)
	}
	return err
}

func timeFor(n, bytesPerSecond int64) time.Duration {
	if bytesPerSecond <= 0 {
		return 0
	}
	return time.Duration(float64(n) / float64(bytesPerSecond) * float64(time.Second))
}
