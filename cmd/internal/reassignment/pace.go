package reassignment

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/humanize"
)

const (
	// paceInterval is the time between two samples.
	paceInterval = 5 * time.Second
	// stallGrace is added to --timeout for work that shows no progress. It is longer than a leader waits for its successor.
	stallGrace = time.Minute
	// lagGrace is the same for moves that fall behind their producers, as they may during a burst.
	lagGrace = 15 * time.Minute
	// largestFetch is what a throttled replica may have to pay for before it gets more.
	largestFetch = 16 << 20
)

// A sample is how far a set of moves has come.
type sample struct {
	copied int64 // bytes in the new replicas
	lag    int64 // bytes that they lack; -1 if a broker did not tell
}

// pace decides when to stop waiting for moves whose brokers are all up. It is for one set of active moves.
type pace struct {
	sampledAt          time.Time
	copied, leastLag   int64
	copiedAt, gainedAt time.Time
}

// observe returns what is wrong, and the remedy. rate is the throttle, or 0.
func (p *pace) observe(now time.Time, s sample, timeout time.Duration, rate int64) (problem, remedy string) {
	if p.copiedAt.IsZero() || s.copied != p.copied {
		p.copied, p.copiedAt = s.copied, now
	}
	if s.lag >= 0 && (p.gainedAt.IsZero() || s.lag < p.leastLag) {
		p.leastLag, p.gainedAt = s.lag, now
	}
	if rate > 0 {
		now = now.Add(-largestFetch * time.Second / time.Duration(rate))
	}
	switch {
	case now.Sub(p.copiedAt)-stallGrace > timeout:
		return "no records are being copied", "mend what quorate cluster health names, such as damaged records or a full disk, and stop a broker that hangs"
	case s.lag >= 0 && now.Sub(p.gainedAt)-lagGrace > timeout:
		return "the new replicas do not catch up", "raise or lift the throttle, or slow the producers"
	}
	return "", ""
}

// checkPace returns an error if the active moves will not end by themselves.
func (e *execution) checkPace(ctx context.Context, s *status) error {
	now := time.Now()
	if e.pace.sampledAt.IsZero() {
		e.pace.sampledAt = now // most moves end before the first sample
	}
	if now.Sub(e.pace.sampledAt) < paceInterval {
		return nil
	}
	e.pace.sampledAt = now
	taken, err := e.sample(ctx)
	if err != nil {
		return err
	}
	problem, remedy := e.pace.observe(now, taken, e.cluster.timeout, s.rate)
	if problem == "" {
		return nil
	}
	var names []string
	for _, k := range sortedKeys(e.active) {
		names = append(names, k.String())
	}
	return fmt.Errorf("%s cannot finish moving, because %s: %s\n%s", humanize.Plural(len(names), "partition"), problem, some(names, ", "), remedy)
}

func (e *execution) sample(ctx context.Context) (s sample, _ error) {
	partitions, err := e.cluster.partitions(ctx, topicsOf(sortedKeys(e.active)))
	if err != nil {
		return s, err
	}
	wanted := map[int32][]key{}
	for k, m := range e.active {
		for _, id := range append(m.Added(), partitions[k].leader) {
			wanted[id] = append(wanted[id], k)
		}
	}
	delete(wanted, -1)
	ctx, cancel := context.WithTimeout(ctx, paceInterval)
	defer cancel()
	sizes, err := e.cluster.sizes(ctx, wanted)
	for k, m := range e.active {
		for _, id := range m.Added() {
			s.copied, s.lag = s.copied+sizes[id][k], s.lag+max(0, sizes[partitions[k].leader][k]-sizes[id][k])
		}
	}
	if err != nil {
		s.lag = -1
	}
	return s, nil
}
