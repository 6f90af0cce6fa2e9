package coordinator

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/protocol/record"
)

// term is one leadership of one shard, from the beginning of the load to the
// first sign that it is over. It belongs to the shard's goroutine.
type term[M Machine] struct {
	epoch     int32
	partition Partition
	machine   M // owned by the loader until serving
	timers    *Timers
	serving   bool
	// help runs f on a goroutine of its own, with a context that ends with the term.
	help    func(f func(ctx context.Context))
	cancel  context.CancelFunc
	helpers sync.WaitGroup // the loader, then the commit waiter

	batch batch

	deferred []deferredResponse // ordered by end offset
	awaiting bool               // a helper is waiting for the first deferred turn
	// uncommitted maps each key to the end offset of its last append. A key is removed once that
	// offset is committed, no later than its next lookup.
	uncommitted  map[string]int64
	logEnd       int64 // end offset of the last append
	committedEnd int64 // everything before it is committed
}

// deferredResponse holds the answers of a turn until the partition has committed up to end.
type deferredResponse struct {
	key      string
	end      int64
	deadline time.Time
	answers  []func(error)
}

// begin starts loading. A partition that was never written is served at once, so that its first client is not refused.
func (s *Shard[M]) begin(ctx context.Context, epoch int32) {
	p, err := s.source.Partition(s.partition)
	if err != nil {
		s.log.Warn("the coordinator has no partition to load", "leader_epoch", epoch, "error", err)
		s.retryAt = time.Now().Add(s.cfg.LoadBackoff)
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	timers := &Timers{}
	t := &term[M]{
		epoch:       epoch,
		partition:   p,
		timers:      timers,
		machine:     s.newMachine(timers),
		cancel:      cancel,
		batch:       batch{keys: map[string]struct{}{}, builder: record.NewBuilder()},
		uncommitted: map[string]int64{},
	}
	t.help = func(f func(context.Context)) { t.helpers.Go(func() { f(ctx) }) }
	s.term = t
	if _, end := p.Bounds(); end == 0 {
		s.start(loaded[M]{term: t})
		return
	}
	t.help(func(ctx context.Context) { s.load(ctx, t) })
}

// end ends the term, if there is one, and answers its pending events with err.
func (s *Shard[M]) end(err error) {
	t := s.term
	if t == nil {
		return
	}
	s.term = nil
	t.cancel()
	t.helpers.Wait()
	if !t.serving {
		return
	}
	for _, turn := range t.batch.turns {
		turn.fail(err)
	}
	for _, p := range t.deferred {
		call(p.answers, err)
	}
	t.machine.Stop(err)
	s.log.Info("the coordinator has stopped serving its partition", "leader_epoch", t.epoch)
}

// fail ends the term because its state in memory may differ from the log. The state is reloaded
// soon, unless another broker leads by then.
func (s *Shard[M]) fail(why string, err, answer error) {
	s.log.Warn("the coordinator must reload its partition", "reason", why, "error", err, "leader_epoch", s.term.epoch)
	s.end(answer)
	s.retryAt = time.Now().Add(s.cfg.LoadBackoff)
}
