package coordinator

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/protocol"
)

// answer replies to a turn that wrote nothing, immediately if everything it saw is committed.
func (t *term[M]) answer(turn *Turn, timeout time.Duration) {
	if len(turn.committed) == 0 {
		return
	}
	if end := t.seenBy(turn.key); end > t.committedEnd {
		t.deferResponse(turn, end, timeout)
		return
	}
	call(turn.committed, nil)
}

// seenBy returns the end offset of the records that an event with this key may have seen.
func (t *term[M]) seenBy(key string) int64 {
	if key == "" {
		return t.logEnd
	}
	end := max(t.uncommitted[key], t.uncommitted[""])
	if end <= t.committedEnd {
		delete(t.uncommitted, key)
	}
	return end
}

func (t *term[M]) deferResponse(turn *Turn, end int64, timeout time.Duration) {
	t.deferred = append(t.deferred, deferredResponse{
		key:      turn.key,
		end:      end,
		deadline: time.Now().Add(timeout),
		answers:  turn.committed,
	})
}

// awaited is a helper's message that the partition has committed up to end, or that the wait
// failed.
type awaited[M Machine] struct {
	term *term[M]
	end  int64
	err  error
}

// await starts a helper that waits for the oldest deferred turn to commit.
func (s *Shard[M]) await() {
	t := s.term
	if t == nil || t.awaiting || len(t.deferred) == 0 {
		return
	}
	t.awaiting = true
	oldest := t.deferred[0]
	t.help(func(ctx context.Context) {
		waiting, cancel := context.WithDeadline(ctx, oldest.deadline)
		defer cancel()
		err := t.partition.AwaitCommitted(waiting, t.epoch, oldest.end)
		select {
		case s.awaited <- awaited[M]{term: t, end: oldest.end, err: err}:
		case <-ctx.Done():
		}
	})
}

// release answers the turns that the helper's message covers and starts waiting for the next.
func (s *Shard[M]) release(a awaited[M]) {
	t := s.term
	if t != a.term {
		return
	}
	t.awaiting = false
	switch {
	case a.err == nil:
		t.committedEnd = max(t.committedEnd, a.end)
		t.releaseTo(a.end, nil)
	case isSlow(a.err):
		t.releaseTo(a.end, ErrUncertain)
	case isDeposed(protocol.CodeOf(a.err)):
		s.fail("the partition has another leader", a.err, ErrNotCoordinator)
	default:
		s.fail("the outcome of a commit is unknown", a.err, ErrUncertain)
	}
	s.await()
}

func (t *term[M]) releaseTo(end int64, err error) {
	n := 0
	for ; n < len(t.deferred) && t.deferred[n].end <= end; n++ {
		p := &t.deferred[n]
		if err == nil && t.uncommitted[p.key] == p.end {
			delete(t.uncommitted, p.key)
		}
		call(p.answers, err)
	}
	t.deferred = slices.Delete(t.deferred, 0, n)
}
