package tiering

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/remotelog"
)

// maxTrimBytes ends a step early, so that no segment is deleted long after its check.
const maxTrimBytes = 256 << 20

// trimmer moves the local start, on every replica: up by the local retention, and down when tiering is turned off.
type trimmer struct {
	*partition
	job      job
	failures backoff
	dates    dates
	failure  atomic.Pointer[failure]
	final    atomic.Pointer[int64] // see StartRequest
	trimming atomic.Bool           // a deletion is under way
}

func (m *trimmer) step(ctx context.Context) time.Duration {
	r, ok := m.current()
	var more bool
	var err error
	switch {
	case !ok:
		m.final.Store(nil)
	case r.Policy.turnsOff():
		more, err = m.copyBack(ctx, r)
	default:
		m.final.Store(nil)
		more, err = m.trim(ctx, r)
	}
	if err != nil {
		return m.failed(ctx, r, err)
	}
	m.failures = 0
	m.failure.Store(nil)
	if more {
		return 0
	}
	return never
}

func (m *trimmer) failed(ctx context.Context, r Replica, err error) time.Duration {
	wait := m.failures.next()
	if isLost(err) {
		wait = max(wait, m.cfg.Interval)
		if r.Leads {
			m.losses.suspect(damagedChunk(err))
		} else {
			err = errors.Join(err, m.call(ctx, r.Leader, SuspectCall, SuspectRequest{m.key, damagedChunk(err)}, &struct{}{}))
		}
	}
	m.failure.Store(&failure{err, time.Now()})
	if ctx.Err() == nil && m.trims.allow() {
		m.logger.Warn("cannot read uploaded records back; the local log stays as it is", "error", err)
	}
	return wait
}

// trim applies the local retention. It deletes a segment only after this broker has read its records back from the store.
func (m *trimmer) trim(ctx context.Context, r Replica) (more bool, err error) {
	start := r.Log.Start()
	segments, err := r.Log.SegmentsFrom(start)
	if err != nil {
		return false, err
	}
	segments = m.dates.correct(segments, m.Clock.Now())
	due := dueUpTo(segments, r.Policy, min(r.Committed, r.Pointer.End), m.Clock.Reached())
	hazard, known := objectstore.HazardOf(ctx, m.Store)
	if due <= start || !known || hazard.Threatens(r.Policy.RetentionMillis) {
		return false, nil
	}
	stored, err := m.storedUpTo(ctx, r.Pointer, start, due, true)
	m.trimming.Store(true)
	defer m.trimming.Store(false)
	if now, ok := m.current(); ok && !now.Policy.turnsOff() {
		m.owner.Trim(ctx, stored)
	}
	return r.Log.Start() > start, err
}

// dueUpTo returns the offset up to which the local retention would delete segments, or 0. The result is at most limit.
func dueUpTo(segments []log.SegmentInfo, p Policy, limit int64, now time.Time) (end int64) {
	total := sizeOf(segments)
	rest := total
	for _, s := range segments {
		rest -= s.Bytes
		old := p.LocalRetentionMillis >= 0 && s.Newest >= 0 && now.UnixMilli()-s.Newest > p.LocalRetentionMillis
		if s.End > limit || !old && (p.LocalRetentionBytes < 0 || rest < p.LocalRetentionBytes) {
			break
		}
		if end = s.End; total-rest >= maxTrimBytes {
			break
		}
	}
	return end
}

// storedUpTo returns how far the store has the offsets [from, end). The result is valid even with an error. It reads the
// chunks' trailers, and also their batches if thorough is set.
func (p *partition) storedUpTo(ctx context.Context, pointer *metadata.Tier, from, end int64, thorough bool) (int64, error) {
	if from = max(from, pointer.Start); from >= end {
		return end, nil
	}
	load, recorded := p.loader(ctx), p.Chain(pointer)
	recorded.Catalog = nil
	for e, err := range recorded.Walk(load, func(e remotelog.Entry) bool { return e.End > from && e.Base < end }) {
		var t *remotelog.Trailer
		if err == nil {
			t, err = load(e.Ref)
		}
		if err == nil && thorough {
			err = p.verifyBatches(ctx, t, from, min(e.End, end))
		}
		if err != nil {
			return from, err
		}
		from = min(e.End, end)
	}
	return from, nil
}
