package create

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
)

const (
	// A compacted partition's chain begins again once it has maxBloat times the size of its log, and bloatSlack more. The new
	// copy then costs less than what has been copied since the last one.
	maxBloat   = 2
	bloatSlack = 16 << 10
	// maxNewWitnesses is how often one run begins a chain again for errNewWitness. A rolling restart needs two.
	maxNewWitnesses = 8
)

var (
	errMissedTombstone = errors.New("the copy takes longer than delete.retention.ms, and could keep deleted keys; raise that setting, or --throttle")
	errNewWitness      = errors.New("its leader changed during the copy, which could keep deleted keys; run the command again once 'quorate cluster health' passes")
	errCompacted       = errors.New("its newest records were compacted before they were copied; raise its min.compaction.lag.ms, or leave it out with --exclude")
)

// compaction is what a leader has said about its log.
type compaction struct {
	backups.Compaction
	witness string // see repository.History
}

// reach returns the offset from which compaction is not known to have changed the log.
func (c compaction) reach() int64 { return max(c.Clean, c.Erased) }

func (c *partitionCopy) describeCompaction(ctx context.Context) (compaction, error) {
	from := c.goal.from
	answer, err := backups.DescribeCompaction.Do(ctx, c.cluster.Broker(from.Leader), backups.Led{Topic: c.id, Partition: from.Number, LeaderEpoch: from.LeaderEpoch})
	// The epoch is part of it, because a follower can receive gaps without having made them.
	return compaction{answer, fmt.Sprintf("%d-%d", answer.Opened, from.LeaderEpoch)}, err
}

// checkHole fails if the point may need a record that compaction has removed at the position. log is from after the fetch.
func (f *fetcher) checkHole(log compaction) error {
	switch h := f.history; {
	case f.afterCut: // the key's newer value may lie beyond the cut
		return errCompacted
	case f.position == f.saved.Start: // no key has been copied
		return nil
	case f.compacted && time.Since(h.CaughtUp) > max(f.tombstoneLife, copier.MinTombstoneLife):
		return errMissedTombstone
	case log.witness == h.Witness:
		if log.Erased > max(f.position, h.Clean) {
			return errMissedTombstone
		}
	case !f.current: // between two runs, the settings may have been anything
		return errMissedTombstone
	default: // it cannot say which tombstones were removed before it led
		return errNewWitness
	}
	return nil
}

// discardBloated discards the chains that hold mostly records which compaction has since removed, and reports whether there were any.
// A restore would otherwise need many times the room that the topic takes.
func (r *run) discardBloated(ctx context.Context, partitions []*partition) (found bool, _ error) {
	var candidates []*partition
	var led []source.Partition
	for _, p := range partitions {
		if p.compacted && !p.tiered && p.saved.Bytes > bloatSlack && p.checkedLeader.Topic != "" {
			candidates, led = append(candidates, p), append(led, p.checkedLeader)
		}
	}
	sizes := r.cluster.Reader().Sizes(ctx, led)
	for _, p := range candidates {
		switch size := sizes[p.key]; {
		case clusterclient.IsFinal(size.Err):
			return false, size.Err
		case size.Err != nil: // its leader has just changed; the next run looks again
		case p.saved.Bytes > maxBloat*size.Offset+bloatSlack && p.saved.History.Begun.Before(r.began):
			r.draft.set(p, discarded(p.saved))
			found = true
		}
	}
	return found, nil
}
