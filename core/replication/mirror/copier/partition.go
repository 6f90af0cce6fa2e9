package copier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

// task is a partition to copy, for as long as its leaders on both sides and its settings stay the same.
type task struct {
	from  source.Partition
	to    ID
	epoch int32 // of the leader here
	// tombstoneLife is how long the source keeps a tombstone, or 0 if the topic is not compacted.
	tombstoneLife time.Duration
	compacts      bool // here, as far as the copied settings tell
}

// partition carries out a task. It belongs to one fetcher.
type partition struct {
	task
	meter *meter
	clock *clustertime.Cluster
	log   Log // nil until it is open

	recorded metadata.MirrorPosition
	wanted   *metadata.MirrorPosition // must be recorded before anything else happens
	retry    backoff

	checked    bool      // the source's start and epochs fit the log
	anchor     *anchor   // has yet to be compared
	unreadable time.Time // since when the anchor cannot be read
	end        int64     // of the log
	position   int64     // the next offset to fetch; after aborted records it is beyond end
	trimmed    int64     // the source's log start, as far as it has been followed
	confirmed  int64     // the source's high watermark when its settings last matched
	theirs     bounds
	complete   completeness

	// The fetch for a third append waits until the first is committed, so that followers stay in sync.
	appends  [2]replica.Appended
	appended time.Time
}

// bounds are the offsets that the source has last reported.
type bounds struct {
	start, stable, end int64
	known              bool
}

// awaited returns the append that must be committed before the partition continues, if any.
func (p *partition) awaited() (a replica.Appended, waits bool) {
	if !p.checked {
		return a, false
	}
	a = p.appends[0]
	if p.wanted != nil { // a later leader must have all that precedes a recorded epoch
		a = replica.Appended{End: p.end, LeaderEpoch: p.epoch}
	}
	return a, p.log.State().HighWatermark < a.End
}

// take copies what a fetch has returned. f is nil if the source has no news. sent is when the fetch began.
func (p *partition) take(ctx context.Context, f *source.Fetched, sent time.Time) error {
	if f != nil {
		if err := p.accept(f); err != nil {
			return err
		}
	}
	if !p.theirs.known {
		return nil
	}
	if p.theirs.stable < p.end && p.anchor != nil {
		return fmt.Errorf("the source has committed only the offsets before %d, and the copy ends at %d", p.theirs.stable, p.end)
	}
	p.meter.heard(p, time.Now())
	if p.anchor != nil {
		return nil
	}
	p.noteCompleteness(sent)
	return p.followStart(ctx)
}

func (p *partition) accept(f *source.Fetched) error {
	if protocol.ErrorCode(f.ErrorCode) == protocol.OffsetOutOfRange {
		return errOutOfRange
	}
	if f.ErrorCode != 0 {
		return source.ErrorFor(f.ErrorCode, "Read", "topic "+p.from.Topic)
	}
	p.theirs = bounds{f.LogStartOffset, f.LastStableOffset, f.HighWatermark, f.LastStableOffset >= 0}
	if p.anchor != nil && len(f.RecordBatches) == 0 && p.tombstoneLife > 0 && p.theirs.stable == p.end {
		p.anchor, p.position = nil, p.end // compaction has removed the source's last batch
	}
	batches, unread := batchesOf(f)
	r := run{end: p.end}
	err := p.convert(&r, batches, f.RecordBatches)
	if err == nil && p.position == p.theirs.end {
		err = r.fillTo(p.position) // no batch follows that the placeholder could wait for
	}
	if p.wanted != nil {
		unread = nil // the records before it come first
	}
	return cmp.Or(p.append(r), err, unread)
}

// errOutOfRange leads to another check, which finds the reason.
var errOutOfRange = errors.New("the source does not have the next offset")

// convert adds batches to r, up to the first of an epoch that has not been recorded.
func (p *partition) convert(r *run, batches []batch, answer []byte) error {
	for _, b := range batches {
		if b.LastOffset() < p.position {
			continue
		}
		if p.anchor != nil {
			if p.anchor.contradicts(b, p.tombstoneLife > 0) {
				return diverged("the source no longer has the record that was copied from offset %d", p.anchor.offset)
			}
			if p.anchor, p.position = nil, p.end; b.LastOffset() < p.end {
				continue
			}
		}
		if next := p.recorded; b.LeaderEpoch() != next.Epoch || r.end < next.EpochStart {
			next.Epoch, next.EpochStart, next.EarlierEpoch = b.LeaderEpoch(), r.end, p.recorded.EpochBefore(r.end)
			p.wanted = &next
			return nil
		}
		if err := p.checkTombstones(b); err != nil {
			return err
		}
		if b.kept {
			if err := r.add(b.Batch, answer); err != nil {
				return err
			}
		}
		p.position = b.LastOffset() + 1
	}
	return nil
}

func (p *partition) append(r run) error {
	if len(r.bytes) == 0 {
		return nil
	}
	a, err := p.log.AppendCopy(p.epoch, r.bytes)
	if err != nil {
		return fmt.Errorf("append the copy: %w", err)
	}
	p.end, p.appends, p.appended = a.End, [2]replica.Appended{p.appends[1], a}, time.Now()
	p.meter.copied(len(r.bytes))
	return nil
}

// followStart deletes what the source has deleted. Streams relies on that to empty its repartition topics.
func (p *partition) followStart(ctx context.Context) error {
	if p.theirs.start <= p.trimmed {
		return nil
	}
	if start := min(p.theirs.start, p.log.State().HighWatermark); start > p.trimmed {
		ctx, cancel := context.WithTimeout(ctx, controllerTimeout) // the start of a tiered partition is in the metadata
		defer cancel()
		if err := p.log.FollowStart(ctx, p.epoch, start); err != nil {
			return fmt.Errorf("follow the source's log start: %w", err)
		}
		p.trimmed = start
	}
	return nil
}

// fail makes the partition stop, or start over with a check after a pause.
func (p *partition) fail(err error) {
	p.checked, p.wanted = false, nil
	p.meter.wait(err.Error())
	if stopped, ok := errors.AsType[*stopError](err); ok {
		p.wanted = new(p.recorded)
		p.wanted.Stopped, p.wanted.LossAccepted = stopped.reason, false
		return
	}
	p.retry.delay()
}

// backoff spaces out attempts.
type backoff struct {
	pause time.Duration
	until time.Time
}

func (b *backoff) delay() {
	b.pause = min(max(2*b.pause, 50*time.Millisecond), 2*time.Second)
	b.until = time.Now().Add(b.pause)
}
