package replica

import (
	"context"
	"time"
)

// highWatermarkDelay is how long a leader waits for records to accompany a new high watermark before it sends
// the high watermark alone.
const highWatermarkDelay = 10 * time.Millisecond

// longPoll is one Fetch in progress.
type longPoll struct {
	service *fetchService
	plan    FetchPlan
	began   time.Time
	parts   []polled
	results []FetchResult

	moved     bool       // a high watermark is above what the follower knows
	throttled quotaBytes // result bytes of throttled partitions
}

// polled is one partition of a longPoll.
type polled struct {
	ReadRequest
	p        *Partition // nil if it could not be found
	seen     readState  // the state in which the result was read
	start    int64      // the log start at a follower's first read
	read     bool       // it has been read at least once
	limited  quotaKinds // the quotas that a follower's read counts towards
	caughtUp bool       // a follower was in the ISR and had every record at the first read
}

// readState is what a partition's result depends on.
type readState struct {
	leadership *leadership
	readable   int64
}

func newLongPoll(s *fetchService, plan FetchPlan) *longPoll {
	f := &longPoll{service: s, plan: plan, began: time.Now(), parts: make([]polled, 0, len(plan.Parts)), results: make([]FetchResult, 0, len(plan.Parts))}
	f.add(plan.Parts)
	return f
}

func (f *longPoll) add(parts []FetchPart) {
	for _, part := range parts {
		p, err := f.service.partitions.find(part.TopicID, part.Partition)
		if p != nil && part.Watched != nil {
			part.Watched.watch(&p.localReplica, f.plan.Replica)
		}
		f.parts, f.results = append(f.parts, polled{ReadRequest: part.ReadRequest, p: p}), append(f.results, FetchResult{Err: err})
	}
}

// await waits until the response can be sent.
func (f *longPoll) await(ctx context.Context) {
	if f.plan.Watchlist == nil {
		defer f.watchAll()()
	}
	var recalled <-chan struct{}
	if f.plan.Replica {
		recalled = f.service.recalls.listen(f.plan.ReplicaID)
	}
	deadline, shortened := time.Now().Add(f.plan.MaxWait), false
	timeout := time.NewTimer(f.plan.MaxWait)
	defer timeout.Stop()
	for !f.read() { // read first: data may have arrived before the partitions were watched
		if f.plan.Replica && f.moved && !shortened {
			shortened = true
			timeout.Reset(min(highWatermarkDelay, time.Until(deadline)))
		}
		select {
		case <-f.plan.Watchlist.signal:
			parts, failed := f.plan.More()
			f.add(parts)
			if failed {
				f.plan.MinBytes = 0
			}
		case <-recalled:
			return
		case <-timeout.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// watchAll gives a fetch without a session its own Watchlist, until stop is called. All its partitions have
// been found, or it would not wait.
func (f *longPoll) watchAll() (stop func()) {
	list := NewWatchlist()
	for range f.parts {
		list.Add(nil)
	}
	entries := list.Take()
	for i, w := range entries {
		w.watch(&f.parts[i].p.localReplica, f.plan.Replica)
	}
	f.plan.Watchlist, f.plan.More = list, func() ([]FetchPart, bool) {
		list.Take() // subscribes again
		return nil, false
	}
	return func() {
		for _, w := range entries {
			w.Remove()
		}
	}
}

// read checks every partition and reports whether the response is ready.
func (f *longPoll) read() (done bool) {
	total, blocks := 0, 0
	f.throttled = quotaBytes{}
	for i := range f.parts {
		part, res := &f.parts[i], &f.results[i]
		if part.p == nil {
			done = true
			continue
		}
		room := max(0, f.plan.MaxBytes-total)
		if !part.read || !part.same(res, room) {
			part.blocks = blocks
			f.readPart(part, res, room, total == 0)
		}
		if res.tiered {
			blocks++
		}
		total += res.Records.Size()
		f.throttled.add(part.limited, res.Records.Size())
		done = done || res.urgent() || total > 0 && part.cutShort(res)
		done = f.plan.Replica && part.compareStart() || done
		f.moved = part.compareHighWatermark(res) || f.moved
		part.read = true
	}
	return done || total >= f.plan.MinBytes
}

// readPart reads a partition and replaces its result. A follower's position is recorded only the first time.
func (f *longPoll) readPart(part *polled, res *FetchResult, room int, minOne bool) {
	if res.Records != nil {
		res.Records.Release()
	}
	p, r := part.p, part.ReadRequest
	r.MinOne, r.unchecked = minOne, true
	if f.plan.Replica {
		r, part.limited = p.followers().limit(r, f.throttled, room)
	}
	r.MaxBytes = min(r.MaxBytes, room)
	part.seen = readState{p.leadership.Load(), p.reader.readable(r)}
	res.ReadResult, res.Err = p.read(r, !part.read)
	if !part.read && res.Err == nil && f.plan.Replica && r.Watched != nil {
		part.caughtUp = p.followers().attend(r.Replica.ID, r.Watched, f.began)
	}
}

// noteQuiet tells the Watchlist which partitions later fetches need not read until they change. A follower
// outside the ISR is never quiet, because only its fetches make the leader admit it.
func (f *longPoll) noteQuiet() {
	for i := range f.parts {
		part, res := &f.parts[i], &f.results[i]
		if part.Watched != nil {
			part.Watched.quiet = !res.urgent() && res.Records == nil && !part.cutShort(res) &&
				(!f.plan.Replica || part.caughtUp && part.seen.leadership != nil && part.seen.leadership.inISR(part.Replica.ID))
		}
	}
}

// urgent reports whether the reader has to act on a result even without records.
func (r *FetchResult) urgent() bool { return r.Err != nil || r.Diverging != nil || r.ReadFrom != nil }

// same reports whether a partition's records are unchanged, and refreshes only the offsets if so.
// Usually few partitions of a long poll have changed.
func (part *polled) same(res *FetchResult, room int) bool {
	p := part.p
	now := readState{p.leadership.Load(), p.reader.readable(part.ReadRequest)}
	if now != part.seen || res.Downloading || p.failure.Load() != nil || res.Records.Size() > room {
		return false
	}
	aborted, tiered := res.Aborted, res.tiered
	res.ReadResult = p.reader.result(res.Records)
	res.Aborted, res.tiered = aborted, tiered
	return true
}

// cutShort reports whether a partition has records beyond its result, because they do not fit or are
// in the next segment. Waiting would not add them.
func (part *polled) cutShort(res *FetchResult) bool {
	end := part.from()
	if res.Records != nil {
		end = res.Records.End()
	}
	return end < part.seen.readable
}

// compareStart reports whether a follower should be answered now because the log start has moved.
func (part *polled) compareStart() (news bool) {
	start := part.p.start()
	if part.read {
		return start != part.start
	}
	part.start = start
	return part.p.followers().announceStart(part.Replica.ID, start)
}

// compareHighWatermark reports whether the high watermark is above the value that the follower knows. If
// the follower sent none, it is assumed to know the value at the first read.
func (part *polled) compareHighWatermark(res *FetchResult) (moved bool) {
	if !part.read && part.KnownMark < 0 {
		part.KnownMark = res.HighWatermark
	}
	return res.HighWatermark > part.KnownMark
}
