package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
)

const (
	// window is how long one burst of proposals lasts.
	window = 600 * time.Millisecond
	// small is the size of an ordinary metadata change.
	small = 256
	// largeKilobytes and largeInFlight describe the load whose proposals are as large as a producer's batches.
	largeKilobytes, largeInFlight = 16, 64
	// minCommits is the minimum number of commits in a burst; a slow backend gets extra time.
	minCommits = 20
)

// burst is the outcome of proposing for a while.
type burst struct {
	times     []float64 // commit latencies in milliseconds, ascending; never empty
	perSecond float64
}

// enqueuer is a client that takes proposals without waiting for their outcome.
type enqueuer interface {
	Enqueue(p consensus.Proposal) <-chan consensus.Result
}

// propose keeps inFlight proposals of one size in flight for d. A change of leader is not what is
// measured here, so it restarts the burst.
func (g *group) propose(ctx context.Context, size, inFlight int, d time.Duration) (b burst, err error) {
	for range tries {
		if err := g.elect(ctx); err != nil {
			return b, err
		}
		if b, err = g.proposeToLeader(ctx, size, inFlight, d); err == nil || ctx.Err() != nil {
			break
		}
	}
	return b, err
}

func (g *group) proposeToLeader(ctx context.Context, size, inFlight int, d time.Duration) (b burst, err error) {
	q, ok := g.leader.(enqueuer)
	if !ok {
		return b, errors.New("the client takes one proposal at a time")
	}
	type sent struct {
		serial uint64
		at     time.Time
		result <-chan consensus.Result
	}
	var waiting []sent
	begun := time.Now()
	for {
		for err == nil && len(waiting) < inFlight && (time.Since(begun) < d || len(b.times) < minCommits) {
			p, serial := g.next(size)
			waiting = append(waiting, sent{serial, time.Now(), q.Enqueue(p)})
		}
		if len(waiting) == 0 {
			break
		}
		oldest := waiting[0]
		waiting = waiting[1:]
		select {
		case <-ctx.Done():
			return b, fmt.Errorf("wait for a commit: %w", ctx.Err())
		case r := <-oldest.result:
			if r.Outcome == consensus.Committed {
				b.times = append(b.times, milliseconds(time.Since(oldest.at)))
				g.witness.answer(oldest.serial, r.Index)
			} else if l, _ := g.leader.LeaderFor(consensus.Metadata); l.Term != g.term || l.Role != consensus.LeaderReady {
				err = fmt.Errorf("the leader changed during a burst of proposals: %w", r.Err)
			} else if len(b.times) == 0 {
				err = fmt.Errorf("the leader refuses proposals of %d bytes: %w", size, r.Err)
			}
		}
	}
	b.perSecond = float64(len(b.times)) / time.Since(begun).Seconds()
	slices.Sort(b.times)
	return b, err
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1e3 }

// hop returns the round-trip time to the backend. It proposes in a nonexistent term, which is rejected before it
// reaches consensus.
func (g *group) hop(ctx context.Context) (float64, error) {
	var times []float64
	for n := range uint64(500) {
		sent := time.Now()
		r := g.leader.Propose(ctx, consensus.Proposal{Group: consensus.Metadata, Term: g.term + 1_000_000, Sequence: n + 1, Data: make([]byte, small)})
		if r.Outcome != consensus.Rejected {
			return 0, fmt.Errorf("a proposal for a future term had the outcome %v: %w", r.Outcome, r.Err)
		}
		times = append(times, milliseconds(time.Since(sent)))
	}
	return median(times), nil
}

// syncs returns the number of syncs on the leader, if the backend reports it.
func (g *group) syncs(ctx context.Context) (float64, bool) {
	metrics, err := g.leader.Metrics(ctx)
	if err != nil {
		return 0, false
	}
	for _, m := range metrics {
		if m.Name == "log_syncs_total" {
			return m.Value, true
		}
	}
	return 0, false
}
