package timeseries

import (
	"context"
	"time"

	"github.com/quorate/quorate/consensus/sdk/monotonic"
)

// sampler keeps the histories that cost too much to keep for nobody.
type sampler struct {
	lags, rates timeline
	lastVisit   monotonic.Instant
	visited     chan struct{} // capacity 1
}

func newSampler() *sampler { return &sampler{visited: make(chan struct{}, 1)} }

// visit starts the sampling, or keeps it going.
func (s *sampler) visit() {
	s.lastVisit.Store(time.Now())
	select {
	case s.visited <- struct{}{}:
	default:
	}
}

// run calls sample at every Step, from a visit until a Window after the last one, and then frees the histories.
func (s *sampler) run(ctx context.Context, sample func(context.Context)) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.visited:
		}
		for s.lastVisit.Age() < Window {
			next := time.After(Step)
			sample(ctx)
			select {
			case <-ctx.Done():
				return
			case <-next:
			}
		}
		s.lags.clear()
		s.rates.clear()
	}
}
