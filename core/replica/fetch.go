package replica

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/metadata"
)

// FetchPlan is a whole Fetch request over many partitions.
type FetchPlan struct {
	Parts []FetchPart // earlier parts have first claim on MaxBytes
	// MinBytes is how much to wait for, up to MaxWait. The fetch does not wait if it is zero, or if a
	// size limit already cuts a partition short.
	MinBytes int
	MaxBytes int // for all partitions, although a first batch may exceed it; 0 with Replica is a report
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

// markDelay is how long a leader waits for records to accompany a new high watermark before it sends
// the high watermark alone.
const markDelay = 10 * time.Millisecond

// Fetch reads partitions and waits until MinBytes are available, MaxWait has passed, ctx ends, or a
// partition fails or diverges. A follower is also answered soon after a high watermark moves.
//
// The results are in the order of plan.Parts, which Fetch may modify. It ignores their MinOne: only
// the first partition with data may exceed the limits with its first batch (KIP-74).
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

// await waits until the response can be sent.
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
	for !f.read(false) { // read first: data may have arrived before the waiter was registered
		if plan.Replica && f.moved && !f.shortened {
			f.shortened = true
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

// watchMarks returns a waiter that wakes a follower's fetch when a high watermark moves.
func (f *longPoll) watchMarks() *Waiter {
	if !f.plan.Replica {
		return &Waiter{}
	}
	return f.m.NewWaiter(WatchHighWatermark, f.parts...)
}

// longPoll is one Fetch in progress.
type longPoll struct {
	m         *Manager
	plan      FetchPlan
	parts     []*Partition // nil for parts that have already failed
	results   []FetchResult
	seen      []readState // the state in which each result was read
	starts    []int64     // the log starts when a follower's fetch arrived
	moved     bool        // a high watermark is above what the follower knows
	shortened bool        // the wait was cut short because moved is set

	limited   []bool // the partition is throttled; nil unless a follower reads
	throttled int    // result bytes of throttled partitions
}

// readState is what a partition's result depends on.
type readState struct {
	leadership *leadership
	readable   int64
}

// compareStart reports whether a follower should be answered now because the log start has moved.
func (f *longPoll) compareStart(i int, p *Partition, first bool) (news bool) {
	if !f.plan.Replica {
		return false
	}
	start := p.log.Start()
	if !first {
		return start != f.starts[i]
	}
	f.starts[i] = start
	return p.leader.announceStart(f.plan.Parts[i].Replica.ID, start)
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

// read checks every partition and reports whether the response is ready. A follower's positions are
// recorded only on the first call.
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

// cutShort reports whether a partition has records beyond its result, because they do not fit or are
// in the next segment. Waiting would not add them.
func (f *longPoll) cutShort(i int) bool {
	end := f.plan.Parts[i].Offset
	if records := f.results[i].Records; records != nil {
		end = records.End()
	}
	return end < f.seen[i].readable
}

// compareMark notes whether the high watermark is above the value that the follower knows. If
// the follower sent none, it is assumed to know the value at the start of the fetch.
func (f *longPoll) compareMark(i int, first bool) {
	known := &f.plan.Parts[i].KnownMark
	if mark := f.results[i].HighWatermark; first && *known < 0 {
		*known = mark
	} else if mark > *known {
		f.moved = true
	}
}

// readPart reads a partition and replaces its result.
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

// same reports whether a partition's records are unchanged, and refreshes only the offsets if so.
// Usually few partitions of a long poll have changed.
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
