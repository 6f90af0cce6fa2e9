package create

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/storage/remotelog"
)

// partitionCopy copies one partition up to a goal.
type partitionCopy struct {
	*run
	*partition
	goal goal
	// afterCut is set while copying up to the cut. From then on, the point may need a record that the broker removes.
	afterCut bool
}

// catchUp copies up to the last stable offset, and follows changes of the leader.
func (c *partitionCopy) catchUp(ctx context.Context) error {
	stale := false
	return c.cluster.Retry(ctx, func(advanced func()) error {
		if stale {
			goals, err := c.stableGoals(ctx, []*partition{c.partition})
			if err != nil {
				return err
			}
			// Keep the earlier end. Otherwise the copy would never finish if retention keeps overtaking it.
			next := goals[c.key]
			if next.from == c.goal.from && c.goal.err == nil {
				next.end, next.asked = min(next.end, c.goal.end), c.goal.asked
			}
			c.goal = next
		}
		stale = true
		switch {
		case errors.Is(c.goal.err, clusterclient.ErrNoTopic): // the cut decides whether it is gone
			return nil
		case c.goal.err != nil:
			return c.goal.err
		}
		return c.copy(ctx, advanced)
	})
}

// finish copies up to the cut. After an error that is not final, the caller must make a new cut.
func (c *partitionCopy) finish(ctx context.Context) error {
	c.afterCut = true
	if err := c.awaitTransactions(ctx); err != nil {
		return err
	}
	if err := c.copy(ctx, func() {}); err != nil {
		return err
	}
	if c.saved.End != c.goal.end {
		c.checkedLeader = source.Partition{}
		return fmt.Errorf("it ends at offset %d, and its copy at %d", c.goal.end, c.saved.End)
	}
	return nil
}

// awaitTransactions waits until all records before the goal are either committed or aborted.
func (c *partitionCopy) awaitTransactions(ctx context.Context) error {
	if len(c.goal.open) == 0 {
		return nil
	}
	var stable source.Offset
	err := c.cluster.Retry(ctx, func(func()) error {
		stable = c.cluster.Reader().Offsets(ctx, []source.Partition{c.goal.from}, source.Stable)[c.key]
		if stable.Err == nil && stable.Offset < c.goal.end {
			return clusterclient.Slow(fmt.Errorf("a transaction is open at offset %d of %v; see 'quorate txn list'", stable.Offset, c.key))
		}
		return nil
	})
	return cmp.Or(err, stable.Err)
}

func (c *partitionCopy) copy(ctx context.Context, advanced func()) error {
	if err := c.align(ctx); err != nil {
		return err
	}
	for c.saved.End < c.goal.end {
		before := c.saved.End
		err := c.copyChunk(ctx)
		if c.saved.End > before {
			advanced()
		}
		if err != nil {
			return c.discardIfUnusable(err)
		}
	}
	next := c.saved
	next.History.CaughtUp, next.History.Witness = c.goal.asked, c.leaderLog.witness
	next.History.Clean = 0 // it was the word of the witness at the chain's beginning
	c.recopied, c.current = false, true
	c.draft.set(c.partition, next)
	return nil
}

// copyChunk adds one chunk to the chain. If a fetch fails, it still stores the batches that came before.
func (c *partitionCopy) copyChunk(ctx context.Context) error {
	f := &fetcher{partitionCopy: c, position: c.saved.End, history: c.saved.History, began: time.Now()}
	block := f.next(ctx)
	if f.position == c.saved.End {
		return f.err
	}
	first := true
	chain, err := c.at.Extend(ctx, c.saved.Chain, func() ([]byte, int64) {
		if !first {
			block = f.next(ctx)
		}
		first = false
		return block, f.position
	})
	if err != nil {
		return err
	}
	if f.last != nil {
		f.history.Last, f.history.Digest = copier.LastRecord(f.last, f.position)
	}
	c.draft.set(c.partition, repository.Partition{Chain: chain, Bytes: c.saved.Bytes + chain.Head.DataBytes, History: f.history})
	return f.err
}

// checkChunks checks that all chunks of the chain exist, and recomputes the partition's size from them.
func (c *partitionCopy) checkChunks(ctx context.Context) error {
	chunks, err := clusterclient.Get(ctx, c.cluster, func(ctx context.Context) ([]remotelog.Entry, error) { return c.at.Present(ctx, c.saved.Chain) })
	if err != nil {
		return c.discardIfUnusable(err)
	}
	next := c.saved
	next.Bytes = 0
	for _, e := range chunks {
		next.Bytes += e.Bytes
	}
	c.draft.set(c.partition, next)
	return nil
}

// discardIfUnusable discards the chain if err shows that it is damaged or may lack a tombstone, so that the next attempt
// copies from scratch. If the new chain also fails before it has caught up, the error is final; only leaders may change more often.
func (c *partitionCopy) discardIfUnusable(err error) error {
	switch missed := errors.Is(err, errMissedTombstone); {
	case errors.Is(err, errNewWitness):
		if c.newWitnesses++; c.newWitnesses > maxNewWitnesses {
			return clusterclient.Final(err)
		}
	case !missed && !repository.IsFault(err):
		return err
	case c.recopied:
		return clusterclient.Final(err)
	case !missed:
		c.draft.addFault(err)
		fallthrough
	default:
		c.recopied = true
	}
	c.draft.set(c.partition, discarded(c.saved))
	return errors.New("copying it again: " + err.Error()) // not wrapped, because a fault would be final
}
