package stored

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
)

const (
	// batchBytes bounds one commit, and so the chunk that every replica must hold in memory.
	batchBytes = 4 << 20
	// tailBytes bounds the entries in the head. A commit that fits costs one write instead of two.
	tailBytes = 32 << 10
	// rewriteBytes is about what a write costs beyond its content. Once the tail has been rewritten for that much, a chunk is
	// cheaper. That also empties the head of an idle log.
	rewriteBytes = 128 << 10
)

func (l *storedLog) maxTailBytes() int { return min(tailBytes, l.maxValue/4) }

// leader writes the head during one term. Any failed write ends the term, because the head may or may not have changed.
type leader struct {
	g         *group
	head      *head         // the last one that it has committed
	batch     []proposal    // those that it is committing
	renewal   *time.Timer   // fires when the head is due for a write
	rewritten int           // the bytes of all tails that it has written since the last chunk
	snapshot  atomic.Uint64 // the index of a snapshot that tidy has found in the store
	stop      context.CancelFunc
	resigned  sync.Once
}

func newLeader(g *group, won *head) *leader {
	return &leader{g: g, head: won, renewal: time.NewTimer(g.log.timing.renew)}
}

// run leads until a write fails or the group is closed. It returns only when the driver has, so that calls cannot pile up
// in a driver that hangs, and LoopAge shows it.
func (l *leader) run() {
	var ctx context.Context
	ctx, l.stop = context.WithCancel(l.g.life)
	go l.tidy(ctx)
	l.resign(l.commitAll(ctx))
}

// resign ends the term, unless it has ended already.
func (l *leader) resign(why error) {
	l.resigned.Do(func() {
		l.stop()
		l.g.endTerm(l.head.term, l.batch, why)
	})
}

// commitAll commits proposals until it fails.
func (l *leader) commitAll(ctx context.Context) (err error) {
	for {
		if l.batch, err = l.await(ctx); err != nil {
			return err
		}
		before := l.head.last
		if err := l.commit(ctx, l.batch); err != nil {
			return err
		}
		l.g.setback.observe(l.head, proposalBytes(l.batch), l.g.log.timing.steady)
		for i, p := range l.batch {
			p.done(consensus.Result{Outcome: consensus.Committed, Index: before + 1 + uint64(i)})
		}
	}
}

// await returns the next proposals, or none if the head is due for a renewal.
func (l *leader) await(ctx context.Context) ([]proposal, error) {
	if err := l.g.gapProblem(); err != nil {
		return nil, err
	}
	for ctx.Err() == nil {
		if batch := l.g.inbox.take(batchBytes); len(batch) > 0 {
			return batch, nil
		}
		select {
		case <-l.renewal.C:
			return nil, nil
		case <-l.g.inbox.filled:
		case <-ctx.Done():
		}
	}
	return nil, ctx.Err()
}

func (l *leader) commit(ctx context.Context, batch []proposal) error {
	next := l.head.clone()
	next.trim(l.snapshot.Load(), l.g.retain)
	for _, p := range batch {
		next.append(p.data)
	}
	if found := l.g.view.damage.Load(); found != nil && next.last < found.snapshot {
		next.appendNoOp() // the snapshot that repairs the log must be newer than the one in the store
	}
	size := entriesBytes(next.tail)
	l.rewritten += size
	if size > l.g.log.maxTailBytes() || l.rewritten > rewriteBytes {
		if err := l.spill(ctx, next); err != nil {
			return err
		}
		l.rewritten = 0
	}
	return l.write(ctx, next)
}

// spill moves the tail of next into a chunk. It renews the head meanwhile, so that a large batch does not cost the term.
func (l *leader) spill(ctx context.Context, next *head) error {
	if !l.g.addWriter() {
		return consensus.ErrShuttingDown
	}
	spilled := make(chan error, 1)
	go func() {
		defer l.g.writers.Done()
		spilled <- l.g.log.spill(ctx, next)
	}()
	for {
		select {
		case err := <-spilled:
			return err
		case <-ctx.Done():
			return ctx.Err()
		case <-l.renewal.C:
			if err := l.write(ctx, l.head.clone()); err != nil {
				return err
			}
		}
	}
}

func (l *leader) write(ctx context.Context, next *head) error {
	l.g.step()
	timing := l.g.log.timing
	// The term must end in time even if the driver ignores its context (rule T5).
	overdue := time.AfterFunc(timing.resign, func() { l.resign(hungWrite(timing)) })
	err := l.g.log.replaceHead(ctx, timing.commit, l.head, next)
	if !overdue.Stop() {
		return hungWrite(timing)
	}
	if err != nil {
		return err
	}
	l.head = next
	l.renewal.Reset(timing.renew)
	l.g.view.observe(next, nil)
	return nil
}

func hungWrite(t timing) error {
	return consensus.StoreSlow.Wrap(fmt.Errorf("a write took more than %s, and the driver's Put has not returned", t.commit))
}
