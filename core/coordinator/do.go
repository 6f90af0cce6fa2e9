package coordinator

import "context"

// Reply is where the answer to one event goes. The first answer counts; it may
// be given in the event's own turn or in a later one.
type Reply[R any] struct{ to chan result[R] }

type result[R any] struct {
	value R
	err   error
}

// Send answers now.
func (r Reply[R]) Send(value R) { r.send(result[R]{value: value}) }

// Fail answers now with an error.
func (r Reply[R]) Fail(err error) { r.send(result[R]{err: err}) }

// SendCommitted answers once everything that the turn wrote or saw is committed,
// or fails.
func (r Reply[R]) SendCommitted(t *Turn, value R) {
	t.OnCommitted(func(err error) {
		if err != nil {
			r.Fail(err)
			return
		}
		r.Send(value)
	})
}

func (r Reply[R]) send(res result[R]) {
	select {
	case r.to <- res:
	default: // already answered
	}
}

// Do calls run on a partition's machine and waits for its answer through the Reply, or for ctx to
// end. A late answer is dropped, but the event's effects remain.
func Do[M Machine, R any](ctx context.Context, s *Shards[M], partition int32, key string, run func(m M, t *Turn, r Reply[R])) (R, error) {
	var none R
	deposed := s.tenure(partition)
	if deposed == nil {
		return none, ErrNotCoordinator
	}
	r := Reply[R]{to: make(chan result[R], 1)}
	s.Submit(partition, Event[M]{
		Key:    key,
		Run:    func(m M, t *Turn) { run(m, t, r) },
		Refuse: r.Fail,
	})
	select {
	case res := <-r.to:
		return res.value, res.err
	case <-deposed: // the shard would say so too, unless it is stuck
		r.Fail(ErrNotCoordinator)
		res := <-r.to
		return res.value, res.err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}
