package create

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/record"
)

const (
	fetchBytes    = 2 << 20
	minFetchBytes = 16 << 10
	// A chunk ends at the first of these limits. A killed run loses its unfinished chunks.
	chunkBytes  = 64 << 20
	chunkBlocks = 4096
	chunkTime   = 10 * time.Second
)

// fetch reads batches from an offset. It retries after an empty answer, which does not prove a gap: the broker may be
// downloading tiered records.
func (c *partitionCopy) fetch(ctx context.Context, offset int64, maxBytes int32) (answer *source.Fetched, failed error) {
	err := c.cluster.Retry(ctx, func(func()) error {
		answer, failed = c.cluster.Reader().Read(ctx, source.Want{Partition: c.goal.from, Offset: offset, MaxBytes: maxBytes})
		if failed == nil {
			failed = source.ErrorFor(answer.ErrorCode, "Read", "topic "+c.key.Topic)
		}
		if errors.Is(failed, source.ErrThrottled) || failed == nil && len(answer.RecordBatches) == 0 {
			return cmp.Or(failed, fmt.Errorf("broker %d sends nothing from offset %d of %v; see 'quorate cluster health'", c.goal.from.Leader, offset, c.key))
		}
		return nil // after any other error, the caller must get a new goal
	})
	switch {
	case errors.Is(failed, kerr.OffsetOutOfRange):
		failed = fmt.Errorf("offset %d was deleted before it was copied; raise the topic's retention, or leave it out with --exclude", offset)
	case errors.Is(failed, kerr.InvalidRecord):
		failed = clusterclient.Final(fmt.Errorf("offset %d is damaged in the cluster; see 'quorate cluster health'", offset))
	}
	return answer, cmp.Or(err, failed)
}

// fetcher reads the blocks of one chunk.
type fetcher struct {
	*partitionCopy
	position int64
	history  repository.History
	last     record.Batch // the last data batch that was kept

	began        time.Time
	size, blocks int
	err          error // why the chunk ended early
}

// next returns committed batches, or nothing at the chunk's end.
func (f *fetcher) next(ctx context.Context) (block []byte) {
	for len(block) == 0 && f.err == nil && f.position < f.goal.end && !f.isFull() {
		var answer *source.Fetched
		if answer, f.err = f.fetch(ctx, f.position, f.maxBytes()); f.err != nil {
			return nil
		}
		before := f.position
		block = f.take(answer, sync.OnceValues(func() (compaction, error) { return f.describeCompaction(ctx) }))
		if f.position == before && f.err == nil {
			f.err = fmt.Errorf("broker %d sends no batch that continues at offset %d", f.goal.from.Leader, before)
		}
		f.size, f.blocks = f.size+len(block), f.blocks+1
		f.cluster.Meter.Count(ctx, len(answer.RecordBatches), f.position-before)
	}
	return block
}

func (f *fetcher) isFull() bool {
	return f.size >= chunkBytes || f.blocks >= chunkBlocks || f.size > 0 && time.Since(f.began) >= chunkTime
}

// maxBytes returns the size of the next fetch. Before the cut, a throttled copy uses small fetches to avoid bursts.
func (f *fetcher) maxBytes() int32 {
	if rate := f.cluster.Meter.BytesPerSecond; rate > 0 && !f.afterCut {
		return int32(min(max(rate/repository.Workers, minFetchBytes), fetchBytes))
	}
	return fetchBytes
}

// take advances the position over an answer, and returns its committed batches and markers. It reuses the answer's buffer.
// It calls describe only if the answer has a hole.
func (f *fetcher) take(answer *source.Fetched, describe func() (compaction, error)) []byte {
	block := answer.RecordBatches[:0]
	err := copier.EachBatch(answer, func(b record.Batch, kept bool) {
		if f.err != nil || f.position >= f.goal.end || b.LastOffset() < f.position {
			return
		}
		if b.BaseOffset() > f.position || b.Count() <= b.LastOffsetDelta() {
			if f.err = f.passHole(describe, answer.LastStableOffset); f.err != nil {
				return
			}
		}
		// Take the batch's end from its header, because compaction may have removed its last records.
		if f.position = min(b.LastOffset()+1, f.goal.end); b.BaseOffset() >= f.goal.end {
			return
		}
		f.history.Epoch, f.history.EpochEnd = b.LeaderEpoch(), f.position
		if kept {
			block = append(block, b...)
			if moved := record.Batch(block[len(block)-len(b):]); !moved.IsControl() {
				f.last = moved
			}
		}
	})
	f.err = cmp.Or(f.err, err)
	return block
}

// passHole checks and records a hole at the position, which records before stable may have caused.
func (f *fetcher) passHole(describe func() (compaction, error), stable int64) error {
	log, err := describe()
	if err != nil || !f.compacted && log.reach() <= f.position { // such as an aborted transaction at a mirror's source
		return err
	}
	if err := f.checkHole(log); err != nil {
		return err
	}
	f.history.AddHole(repository.Hole{First: f.position, End: stable})
	return nil
}
