package log

import (
	"sync"
	"time"

	"github.com/quorate/quorate/core/storage/log/writeback"
	"github.com/quorate/quorate/protocol/record"
)

// docs/operations/damage.md states the first two values.
const (
	// checkLifetime is the longest that a check for damage is shared. It is short, because the kernel may drop the
	// checked pages at any time, and the disk may then return other bytes.
	checkLifetime = time.Second
	// sharedCheckBytes is the smallest span that shares checks; a smaller one costs little beside its request. It is
	// also the size at which a checkedRun ends, so that spans with different boundaries have most runs in common.
	sharedCheckBytes = 32 << 10
	// maxCheckedRuns bounds a log's sharedChecks. Further batches are checked by each reader.
	maxCheckedRuns = 1 << 15
)

// A checkedRun is consecutive batches that a walk has found intact.
type checkedRun struct {
	at, size    int64
	first, last batchOffsets
	evicted     writeback.Evictions // from before the batches were read
}

type batchOffsets struct{ base, last int64 }

func runOf(b record.Batch, at int64, evicted writeback.Evictions) checkedRun {
	offsets := batchOffsets{b.BaseOffset(), b.LastOffset()}
	return checkedRun{at, int64(b.Size()), offsets, offsets, evicted}
}

// joined returns r, which may be empty, extended by the run that follows it.
func (r checkedRun) joined(next checkedRun) checkedRun {
	if r.size == 0 {
		return next
	}
	r.size, r.last = r.size+next.size, next.last
	return r
}

// segmentPosition never comes to mean other batches, because truncation, compaction and repair create new segment values.
type segmentPosition struct {
	segment *segment
	at      int64
}

// sharedChecks holds what a log's readers have checked. It expires as a whole, so using a check never prolongs it.
// A nil *sharedChecks shares nothing.
type sharedChecks struct {
	expires time.Time

	mu      sync.Mutex
	runs    map[segmentPosition]checkedRun
	running map[segmentPosition]chan struct{} // closed when the check that starts there ends
}

// checksFor returns the checks that a range may share, or nil.
func (r *reader) checksFor(found *fileRange) *sharedChecks {
	if found.size < sharedCheckBytes || found.segment.damaged() != nil || !r.pub.view.Load().has(found.segment) {
		return nil
	}
	old := r.checks.Load()
	if old != nil && !old.expired() {
		return old
	}
	c := &sharedChecks{
		expires: time.Now().Add(checkLifetime),
		runs:    map[segmentPosition]checkedRun{}, running: map[segmentPosition]chan struct{}{},
	}
	if !r.checks.CompareAndSwap(old, c) {
		return r.checks.Load()
	}
	time.AfterFunc(checkLifetime, func() { r.checks.CompareAndSwap(c, nil) }) // an idle log keeps no memory
	return c
}

func (c *sharedChecks) expired() bool { return time.Until(c.expires) <= 0 }

// begin announces a check from a position, or waits for the one that is running there. An append wakes all readers at
// the end of a log at once, and none of them would find a finished check.
func (c *sharedChecks) begin(from segmentPosition) (end func()) {
	c.mu.Lock()
	done, running := c.running[from]
	if running {
		c.mu.Unlock()
		<-done
		return func() {}
	}
	done = make(chan struct{})
	c.running[from] = done
	c.mu.Unlock()
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.running, from)
		close(done)
	}
}

// find returns the run that starts at a position, unless this node has evicted it from the page cache since its check.
func (c *sharedChecks) find(from segmentPosition, evicted writeback.Evictions) (run checkedRun, ok bool) {
	if c == nil {
		return run, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	run, ok = c.runs[from]
	return run, ok && evicted.Spared(run.first.base, run.evicted) && !c.expired()
}

func (c *sharedChecks) add(s *segment, run checkedRun) {
	if c == nil || run.size == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.runs) < maxCheckedRuns {
		c.runs[segmentPosition{s, run.at}] = run
	}
}
