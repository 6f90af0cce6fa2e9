package share

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
)

const (
	// A call has at most this many partitions and, beyond its first partition, this many ranges.
	callPartitions = 1000
	callRanges     = statestore.MaxRanges

	callTimeout  = 6 * time.Second // above the coordinator's own
	firstBackoff = 5 * time.Millisecond
	maxBackoff   = 200 * time.Millisecond
	// giveUpAfter is how long the coordinator may be away before the queues that wait for it are dropped.
	giveUpAfter = time.Minute
)

// call is one request to the coordinator.
type call struct {
	statestore.Request
	loads []*queue
	saves []change
}

// startWriter starts the goroutine that loads and saves the group's queues, unless it runs or has nothing to do. It makes
// one call at a time, so all changes that arrive meanwhile share the next one. The caller holds mu.
func (g *group) startWriter() {
	if !g.writing && len(g.unloaded)+len(g.unsaved) > 0 {
		g.writing = g.m.start(g, g.write)
	}
}

func (g *group) write(ctx context.Context) {
	backoff, failingSince := firstBackoff, time.Time{}
	for c := g.nextCall(ctx); c != nil; c = g.nextCall(ctx) {
		resp, err := g.send(ctx, c)
		if err == nil {
			g.finishCall(c, resp)
			backoff, failingSince = firstBackoff, time.Time{}
			continue
		}
		if failingSince.IsZero() {
			failingSince = time.Now()
		}
		g.failCall(c, err, time.Since(failingSince) > giveUpAfter)
		sleep.For(ctx, backoff)
		backoff = min(2*backoff, maxBackoff)
	}
}

// nextCall returns what is due, or nil if the writer has to end.
func (g *group) nextCall(ctx context.Context) *call {
	g.mu.Lock()
	defer g.mu.Unlock()
	c, ranges := &call{Group: g.id}, 0
	for q := range g.unsaved {
		if len(c.saves) == callPartitions || ranges >= callRanges {
			break
		}
		delete(g.unsaved, q)
		q.sequence++
		save := statestore.Save{Key: q.key, Lease: q.lease, Sequence: q.sequence, State: q.window.progress()}
		save.Epoch = max(q.epoch, q.storedEpoch) // under an earlier epoch, load would take the later offsets for lost
		c.Saves, c.saves, ranges = append(c.Saves, save), append(c.saves, change{q, q.changes}), ranges+len(save.Ranges)
	}
	for q := range g.unloaded {
		if len(c.loads) == callPartitions {
			break
		}
		delete(g.unloaded, q)
		q.lease = rand.Uint64() | 1
		c.Loads, c.loads = append(c.Loads, statestore.Load{Key: q.key, LeaderEpoch: q.epoch, Lease: q.lease}), append(c.loads, q)
	}
	if g.writing = len(c.loads)+len(c.saves) > 0 && ctx.Err() == nil; !g.writing {
		return nil
	}
	return c
}

func (g *group) send(ctx context.Context, c *call) (statestore.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	began := time.Now()
	resp, err := g.m.store.ShareProgress(ctx, c.Request)
	g.m.metrics.calls.Observe(time.Since(began).Seconds())
	if err == nil && (len(resp.Loads) != len(c.Loads) || len(resp.Saves) != len(c.Saves)) {
		err = fmt.Errorf("the coordinator has answered %d of %d loads and %d of %d saves", len(resp.Loads), len(c.Loads), len(resp.Saves), len(c.Saves))
	}
	return resp, err
}

func (g *group) finishCall(c *call, resp statestore.Response) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i, q := range c.loads {
		if loaded := resp.Loads[i]; loaded.Error != protocol.None {
			g.drop(q, errFenced)
		} else if err := q.load(loaded.State); err != nil {
			g.drop(q, errNotLeader)
		} else {
			g.dropIfUnused(q) // after a reminder that came too late
		}
	}
	for i, s := range c.saves {
		if resp.Saves[i] != protocol.None {
			g.drop(s.queue, errFenced)
			continue
		}
		s.queue.saved = s.count
		g.dropIfUnused(s.queue)
	}
	g.announce()
}

// failCall schedules the queues of a failed call again. They keep their locks while the coordinator moves.
func (g *group) failCall(c *call, err error, giveUp bool) {
	g.m.metrics.failedCalls.Inc()
	if giveUp {
		g.m.log.Warn("cannot store the progress of a share group", "group", g.id, "error", err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	retry := func(q *queue, due map[*queue]struct{}) {
		switch {
		case protocol.CodeOf(err) == protocol.GroupIDNotFound:
			g.drop(q, errFenced)
		case !q.leads():
			g.drop(q, errNotLeader)
		case giveUp:
			g.drop(q, errUnsaved)
		case q.err == nil:
			due[q] = struct{}{}
		}
	}
	for _, q := range c.loads {
		retry(q, g.unloaded)
	}
	for _, s := range c.saves {
		retry(s.queue, g.unsaved)
	}
}
