package tiering

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol"
)

// offPoll is how often a leader asks the replicas whether they still need the chunks.
const offPoll = 250 * time.Millisecond

func (p Policy) turnsOff() bool { return !p.Enabled && p.DeleteOnDisable }

// turnOff takes one step towards a partition without chunks. It deletes the records that no replica has, lets every
// replica copy the others back, and only then releases the chunks. Every later leader therefore has the same start.
func (l *leader) turnOff(ctx context.Context, t *turn) (moved bool, err error) {
	p := t.pointer
	starts := []int64{p.Start}
	if p.Start < p.End {
		if starts, err = l.localStarts(ctx, t, nil); err != nil {
			return false, err
		}
	}
	switch start := min(slices.Min(starts), p.End); {
	case start > p.Start:
		t.logger.Info("tiering is turned off; deleting the records that no replica has", "start", start, "previous_start", p.Start)
		return true, t.commit(ctx, withStart(p, start, t.replica.Log))
	case slices.Max(starts) <= p.Start:
		t.owner.Trim(ctx, p.Start) // the local start is about to become the log start
		return true, t.commit(ctx, metadata.Tier{Version: p.Version + 1, Off: true, Start: p.End, End: p.End})
	}
	_, err = l.localStarts(ctx, t, &p.Start)
	return false, err
}

func (l *leader) localStarts(ctx context.Context, t *turn, final *int64) (starts []int64, failed error) {
	for _, id := range t.replicas() {
		var start int64
		var err error
		if req := (StartRequest{t.key, final}); id == t.ID {
			start, err = l.trimmer.localStart(req)
		} else {
			err = t.call(ctx, id, StartCall, req, &start)
		}
		if starts = append(starts, start); err != nil {
			failed = fmt.Errorf("the objects stay until every replica can do without them: %w", err)
		}
	}
	return starts, failed
}

// localStart implements Service.LocalStart.
func (m *trimmer) localStart(req StartRequest) (int64, error) {
	r, ok := m.current()
	if !ok || !r.Policy.turnsOff() || m.trimming.Load() { // its start may still rise
		return 0, errNotCurrent
	}
	start := r.Log.Start()
	if req.Final == nil || start <= *req.Final {
		return start, nil
	}
	if m.final.Swap(req.Final) == nil {
		m.job.within(0)
	}
	if f := m.failure.Load(); f != nil {
		return 0, protocol.Errorf(protocol.KafkaStorageError, "cannot copy offsets %d to %d back: %v; it retries, so only if that cannot be mended, lose those records with: quorate topic trim %s --partition %d --before-offset %d",
			*req.Final, start-1, f.err, r.Topic, m.key.Partition, start)
	}
	return start, nil
}

// copyBack puts the chunk before the local start back into the log.
func (m *trimmer) copyBack(ctx context.Context, r Replica) (more bool, err error) {
	final, end := m.final.Load(), r.Log.Start()
	if final == nil || end <= max(*final, r.Pointer.Start) {
		return false, nil
	}
	load := m.loader(ctx)
	e, err := m.Chain(r.Pointer).First(load, func(e remotelog.Entry) bool { return e.End >= end })
	if err != nil {
		return false, err
	}
	if e.DataBytes == 0 {
		return false, fmt.Errorf("the object store does not have offset %d", end-1)
	}
	t, err := load(e.Ref)
	if err != nil {
		return false, err
	}
	prefix := log.Prefix{Start: max(e.Base, *final, r.Pointer.Start), End: end, Bytes: e.Bytes, Read: m.batchesOf(ctx, t, end), Aborted: t.Aborted}
	return true, m.owner.Prepend(ctx, prefix)
}
