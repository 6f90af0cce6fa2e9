package create

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/record"
)

// align prepares the chain for copying. If the log does not continue the chain, it begins a new one. Otherwise it advances
// the chain's start to the log start, but keeps the copied records that are in no complete point yet.
func (c *partitionCopy) align(ctx context.Context) error {
	next, start := c.saved, c.goal.start
	if c.secured < 0 {
		c.draft.setSecured(c.partition, start)
	}
	keepFrom := max(next.Start, min(start, c.secured))
	isNew := start > next.End || keepFrom >= next.End
	if !isNew && c.checkedLeader != c.goal.from {
		difference, err := c.compare(ctx)
		if err != nil {
			return err
		}
		if isNew = difference != ""; isNew {
			c.draft.setSecured(c.partition, min(c.secured, start))
			c.draft.warn("%v is copied again, because its history has changed: %s; earlier points keep the former records", c.key, difference)
		}
	}
	if (c.compacted || c.newWitnesses > 0) && (c.checkedLeader != c.goal.from || isNew && next.History.Begun.IsZero()) {
		log, err := c.describeCompaction(ctx)
		if err != nil {
			return err
		}
		c.leaderLog = log
	}
	next.Start = keepFrom
	c.checkedLeader = c.goal.from
	if isNew {
		next = repository.Partition{
			Folder: next.Folder, Start: start, End: start,
			History: repository.History{Birth: c.birth, Begun: time.Now(), CaughtUp: time.Now(), Witness: c.leaderLog.witness, Clean: c.leaderLog.reach(), Tracked: true},
		}
		c.current = true
	}
	c.draft.set(c.partition, next)
	return nil
}

// compare describes how the log differs from the copy, or returns "" if it continues the copy. An unclean election or an
// offline restore can cause a difference.
func (c *partitionCopy) compare(ctx context.Context) (difference string, _ error) {
	reader, one, h := c.cluster.Reader(), []source.Partition{c.goal.from}, c.saved.History
	if h.Birth != c.birth {
		return "the partition was created again", nil
	}
	if c.goal.start < c.saved.Start {
		return fmt.Sprintf("it starts at offset %d again", c.goal.start), nil
	}
	if c.goal.end < c.saved.End { // the goal may only be the last stable offset
		end := reader.Offsets(ctx, one, source.End)[c.key]
		if end.Err != nil || end.Offset < c.saved.End {
			return fmt.Sprintf("it ends at offset %d, and its copy at %d", end.Offset, c.saved.End), end.Err
		}
	}
	if h.EpochEnd > c.goal.start && h.Epoch != c.goal.from.LeaderEpoch {
		end := reader.EpochEnds(ctx, one, map[source.Key]int32{c.key: h.Epoch})[c.key]
		if end.Err != nil || end.Epoch != h.Epoch || end.Offset < h.EpochEnd {
			return fmt.Sprintf("offset %d is no longer from leader epoch %d", h.EpochEnd-1, h.Epoch), end.Err
		}
	}
	if h.Digest == "" || h.Last < c.goal.start {
		return "", nil
	}
	return c.compareLastRecord(ctx)
}

// compareLastRecord fetches the last copied record again, and compares it. This detects a cluster that was restored to an
// earlier state and has reached the same leader epoch again.
func (c *partitionCopy) compareLastRecord(ctx context.Context) (difference string, _ error) {
	h := c.saved.History
	answer, err := c.fetch(ctx, h.Last, 1)
	if err != nil {
		return "", err
	}
	same := c.compacted // compaction may have removed the record
	err = copier.EachBatch(answer, func(b record.Batch, kept bool) {
		if offset, digest := copier.LastRecord(b, h.Last); digest != "" && offset == h.Last {
			same = kept && digest == h.Digest
		}
	})
	if err != nil || same {
		return "", err
	}
	return fmt.Sprintf("offset %d has another record", h.Last), nil
}
