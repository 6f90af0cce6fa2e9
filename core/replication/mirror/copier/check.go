package copier

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// check finds out whether the source still continues the logs. It precedes the first fetch of a task, and follows every failure.
func (f *fetcher) check(ctx context.Context, partitions []*partition) {
	var opened []*partition
	var all, withEpoch []source.Partition
	epochs := map[source.Key]int32{}
	for _, p := range partitions {
		if err := p.open(f.cfg.Logs); err != nil {
			p.fail(err)
			continue
		}
		opened, all = append(opened, p), append(all, p.from)
		if epoch := p.recorded.EpochBefore(p.end); epoch >= 0 && p.from.LeaderEpoch >= 0 {
			withEpoch, epochs[p.from.Key] = append(withEpoch, p.from), epoch
		}
	}
	epochEnds := f.client.EpochEnds(ctx, withEpoch, epochs)
	starts, ends := f.client.Offsets(ctx, all, source.Start), f.client.Offsets(ctx, all, source.End)
	for _, p := range opened {
		start, end := starts[p.from.Key], ends[p.from.Key]
		epochEnd, asked := epochEnds[p.from.Key]
		err := cmp.Or(start.Err, end.Err, epochEnd.Err)
		switch {
		case err != nil:
		case asked:
			err = p.checkEpoch(epochEnd, start.Offset)
		case end.Offset < p.end:
			err = diverged("the source ends at offset %d, and the copy at %d", end.Offset, p.end)
		}
		if err == nil {
			err = p.checkStart(start.Offset)
		}
		if err != nil {
			f.fail(ctx, p, err)
		}
	}
}

// open reads where the log ends.
func (p *partition) open(logs Logs) (err error) {
	if p.log, err = logs(p.to); err != nil {
		return err
	}
	state := p.log.State()
	if !state.Leader || state.LeaderEpoch != p.epoch {
		return fmt.Errorf("the leader of %v is changing", p.from.Key)
	}
	p.end, p.position, p.trimmed = state.End, state.End, state.Start
	p.anchor, p.appends, p.theirs = nil, [2]replica.Appended{}, bounds{}
	producers, err := p.log.Producers()
	if err != nil {
		return err
	}
	if len(producers) > 0 {
		return stop("clients have written here, so a restore has undone a promotion; repeat it with 'quorate mirror promote TOPIC --force', which keeps every record")
	}
	return p.findAnchor()
}

// anchorPatience is how long the last record may be unreadable before the epochs alone decide. It may be in an object store
// that is down, and the source could overtake the mirror meanwhile.
const anchorPatience = 10 * time.Second

func (p *partition) findAnchor() error {
	last, err := p.log.ReadLocal(p.end-1, 1)
	if err != nil && protocol.CodeOf(err) != protocol.OffsetOutOfRange {
		p.unreadable = cmp.Or(p.unreadable, time.Now())
		if time.Since(p.unreadable) < anchorPatience || p.recorded.EpochBefore(p.end) < 0 || p.from.LeaderEpoch < 0 {
			return err
		}
	}
	p.unreadable = time.Time{}
	b, _, err := record.Next(last)
	if b != nil {
		p.anchor = lastUpTo(b, p.end)
	}
	return err
}

// checkEpoch fails unless the source has the epoch of the last copied record, up to that record.
func (p *partition) checkEpoch(theirs source.Offset, start int64) error {
	switch ours := p.recorded.EpochBefore(p.end); {
	case theirs.Offset >= 0 && theirs.Offset < p.end:
		return diverged("the source was truncated, and no longer has the copied offsets %d to %d", theirs.Offset, p.end-1)
	case theirs.Epoch != ours && start < p.end: // the epochs of deleted records may be forgotten
		return diverged("the source was truncated, and no longer has leader epoch %d, from which offset %d was copied", ours, p.end-1)
	}
	return nil
}

// checkStart completes the check, unless the place at which copying begins has to be recorded first.
func (p *partition) checkStart(start int64) error {
	next := p.recorded
	switch {
	case next.CompleteAt == 0 && p.end == 0, next.LossAccepted:
		if start > p.end {
			next = next.WithoutEpochs()
			next.From = start
		}
		next.CompleteAt, next.LossAccepted = p.clock.Date(time.Now()).UnixMilli(), false
		p.wanted = &next
		return nil
	case start > max(p.end, next.From):
		return stop("overtaken: the source deleted offsets %d to %d before they were copied; "+
			"'quorate mirror promote TOPIC --force' keeps the earlier records here and ends the topic's mirroring; 'quorate mirror resume TOPIC --accept-loss' deletes them and continues",
			max(p.end, next.From), start-1)
	}
	r := run{end: p.end}
	if err := r.fillTo(start); err != nil {
		return err
	}
	if err := p.append(r); err != nil {
		return err
	}
	if p.position, p.checked = p.end, true; p.anchor != nil && p.anchor.offset >= start {
		p.position = p.anchor.offset
	} else {
		p.anchor = nil
	}
	return nil
}
