package replica

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/metadata"
)

// FetchPlan is a whole Fetch request over many partitions.
type FetchPlan struct {
	Parts []FetchPart // in the order in which MaxBytes is given out
	// MinBytes is waited for, MaxWait at most, unless a partition has more than a limit lets
	// through. Zero or less does not wait.
	MinBytes int
	MaxBytes int // of all partitions; a first batch may go above it, unless this is 0 and Replica
	MaxWait  time.Duration
	// Replica is set if the reader is a follower: it waits for the log's end instead
	// of the high watermark. Every part's ReadRequest then names it.
	Replica bool
}

// FetchPart is one partition of a FetchPlan.
type FetchPart struct {
	TopicID   metadata.UUID
	Partition int32
	ReadRequest
}

// FetchResult is the answer to the FetchPart of the same index.
type FetchResult struct {
	ReadResult
	Err error // a *protocol.Error as Partition.Read or Manager.Partition returns it
}

// markDelay is how long a leader waits for records that a higher high watermark could
// ride with, before it tells a follower about the mark alone.
const markDelay = 10 * time.Millisecond

// Fetch reads partitions, and waits until MinBytes are there, MaxWait has passed,
// ctx ends, or any partition has an error or diverges. A follower also gets its answer
// soon after a high watermark has moved. Parts are written to. The results are in the order
// of plan.Parts. MinOne of the parts is ignored: the first partition that has data
// gives its first batch whole (KIP-74), others only what fits.
func (m *Manager) Fetch(ctx context.Context, plan FetchPlan) []FetchResult {
	if plan.isReport() {
		return m.serveReport(plan.Parts)
	}
	f := newLongPoll(m, plan)
	stages := &m.metrics.fetches[0]
	if plan.Replica {
		stages = &m.metrics.fetches[1]
	}
	began := time.Now()
	done := f.read(true) || plan.MaxWait <= 0
	looked := time.Now()
	stages.read.Observe(looked.Sub(began).Seconds())
	if !done {
		f.await(ctx)
		stages.wait.Observe(time.Since(looked).Seconds())
	}
	if f.throttled > 0 {
		m.quotas.sent.count(f.throttled, time.Now())
		m.metrics.throttledBytes.WithLabelValues("leader").Add(float64(f.throttled))
	}
	return f.results
}

// await waits until the answer can be sent.
func (f *longPoll) await(ctx context.Context) {
	m, plan := f.m, &f.plan
	watch := WatchHighWatermark
	if plan.Replica {
		watch = WatchEnd
	}
	w := m.NewWaiter(watch, f.parts...)
	defer w.Close()
	marks := f.watchMarks()
	defer marks.Close()
	deadline := time.Now().Add(plan.MaxWait)
	timeout := time.NewTimer(plan.MaxWait)
	defer timeout.Stop()
	for !f.read(false) { // at once: something may have come before the waiter
		if plan.Replica && f.moved && !f.hurries {
			f.hurries = true
			marks.Close()
			timeout.Reset(min(markDelay, time.Until(deadline)))
		}
		select {
		case <-w.C():
		case <-marks.C():
		case <-timeout.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// watchMarks returns what wakes a follower's fetch when a high watermark moves.
func (f *longPoll) watchMarks() *Waiter {
	if !f.plan.Replica {
		return &Waiter{}
	}
	return f.m.NewWaiter(WatchHighWatermark, f.parts...)
}

// fetching is one Fetch under way.
type longPoll struct {
	m       *Manager
	plan    FetchPlan
	parts   []*Partition // nil where there is an error already
	results []FetchResult
	seen    []readState // when results were read
	starts  []int64     // of the logs when a follower's fetch came
	moved   bool        // a high watermark is above what the follower knows
	hurries bool        // the wait was cut short because of that

	limited   []bool // the partition is throttled; nil unless a follower reads
	throttled int    // bytes in the results of those
}

// seen is what decides on the result of a partition.
type readState struct {
	leadership *leadership
	readable   int64
}

// compareStart tells if a follower is to be told at once where the log starts: that
// moved since it was told last, or since its fetch came.
func (f *longPoll) compareStart(i int, p *Partition, first bool) (news bool) {
	if !f.plan.Replica {
		return false
	}
	start := p.log.Start()
	if !first {
		return start != f.starts[i]
	}
	f.starts[i] = start
	return p.leader.tellStart(f.plan.Parts[i].Replica.ID, start)
}

func newLongPoll(m *Manager, plan FetchPlan) *longPoll {
	f := &longPoll{
		m:       m,
		plan:    plan,
		parts:   make([]*Partition, len(plan.Parts)),
		results: make([]FetchResult, len(plan.Parts)),
		seen:    make([]readState, len(plan.Parts)),
	}
	if plan.Replica {
		f.starts = make([]int64, len(plan.Parts))
		f.limited = make([]bool, len(plan.Parts))
	}
	for i, part := range plan.Parts {
		f.parts[i], f.results[i].Err = m.Partition(part.TopicID, part.Partition)
	}
	return f
}

// read looks at every partition, and tells if the answer can be sent. first is
// the time at which a follower's positions count.
func (f *longPoll) read(first bool) (done bool) {
	total := 0
	f.throttled = 0
	for i, p := range f.parts {
		if p == nil {
			done = true
			continue
		}
		room := max(0, f.plan.MaxBytes-total)
		if first || !f.same(i, p, room) {
			f.readPart(i, p, room, total == 0, first)
		}
		res := &f.results[i]
		total += res.Records.Size()
		if f.plan.Replica && f.limited[i] {
			f.throttled += res.Records.Size()
		}
		done = done || res.Err != nil || res.Diverging != nil || res.ReadFrom != nil || total > 0 && f.cutShort(i)
		done = f.compareStart(i, p, first) || done
		f.compareMark(i, first)
	}
	return done || total >= f.plan.MinBytes
}

// cutShort tells if a partition has more records than its result: those do not fit, or are
// in the next segment. To wait would not change that.
func (f *longPoll) cutShort(i int) bool {
	end := f.plan.Parts[i].Offset
	if records := f.results[i].Records; records != nil {
		end = records.End()
	}
	return end < f.seen[i].readable
}

// compareMark notes if a follower has to hear of a high watermark. One that does not
// say what it knows knew what there was when its fetch came.
func (f *longPoll) compareMark(i int, first bool) {
	known := &f.plan.Parts[i].KnownMark
	if mark := f.results[i].HighWatermark; first && *known < 0 {
		*known = mark
	} else if mark > *known {
		f.moved = true
	}
}

// readPart reads a partition anew.
func (f *longPoll) readPart(i int, p *Partition, room int, minOne, first bool) {
	if old := f.results[i].Records; old != nil {
		old.Release()
	}
	r := f.plan.Parts[i].ReadRequest
	r.MinOne = minOne
	if f.plan.Replica {
		if f.limited[i] = p.leader.sendsThrottled(); f.limited[i] {
			now := time.Now()
			p.leader.limit(&r, f.m.quotas.sent.left(now)-f.throttled, room, now)
		}
	}
	r.MaxBytes = min(r.MaxBytes, room)
	f.seen[i] = readState{p.leadership.Load(), p.readable(r)}
	res, err := p.read(r, first)
	f.results[i] = FetchResult{res, err}
}

// same tells if a partition would give the same result again, which then only gets
// the offsets of now: a long poll over many partitions is woken by few of them.
func (f *longPoll) same(i int, p *Partition, room int) bool {
	res := &f.results[i]
	now := readState{p.leadership.Load(), p.readable(f.plan.Parts[i].ReadRequest)}
	if now != f.seen[i] || p.failure.Load() != nil || res.Records.Size() > room {
		return false
	}
	aborted := res.Aborted
	res.ReadResult = p.result(res.Records)
	res.Aborted = aborted
	return true
}
