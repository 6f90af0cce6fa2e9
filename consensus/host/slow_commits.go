package host

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
)

const (
	// minCommits is the minimum sample for judging a window.
	minCommits = 10
	// handOverWait bounds one leadership transfer.
	handOverWait = 2 * time.Second
)

// watchCommits checks commit latency once per window until ctx ends. A slow leader hands
// over, since another replica may have a better disk or network. It then waits
// HandOverRest before doing so again, so that a uniformly slow cluster does not keep
// holding elections.
func (h *Host) watchCommits(ctx context.Context) {
	limits := h.spec.Supervision
	window := time.NewTicker(limits.SlowCommitFor)
	defer window.Stop()
	var rest time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-window.C:
		}
		h.hops.rotate()
		full := h.commits.rotate()
		if full.Count() < minCommits || full.Percentile(99) <= limits.SlowCommit || time.Now().Before(rest) {
			continue
		}
		if h.handOver(ctx, full.Percentile(99)) {
			rest = time.Now().Add(limits.HandOverRest)
		}
	}
}

// handOver transfers each group of the spec that this replica leads, and reports whether there were any. Groups
// from OpenGroup carry records, so their latency shows the load rather than a fault; their owner judges them.
func (h *Host) handOver(ctx context.Context, p99 time.Duration) (led bool) {
	var transfers sync.WaitGroup
	defer transfers.Wait()
	for _, group := range h.spec.Groups {
		id := group.ID
		if l, _ := h.LeaderFor(id); l.Role != consensus.LeaderReady {
			continue
		}
		led = true
		transfers.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, handOverWait)
			defer cancel()
			err := h.TransferLeadership(ctx, id, consensus.NoLeader)
			if errors.Is(err, consensus.ErrUnsupported) {
				h.log.Warn("commits are slow, and the backend cannot transfer leadership", "group", id, "commit_p99", p99)
				return
			}
			h.log.Warn("commits are slow: transferring leadership", "group", id, "commit_p99", p99, "error", err)
		})
	}
	return led
}
