package replica

import (
	"context"
	"sync"
	"time"
)

// A follower that gains a partition recalls the fetch that is waiting at the leader: it asks the leader to
// answer now. Abandoning the fetch instead would lose the session, and the next request would have to name
// every partition. On the wire a recall is a report without partitions.

// recallTimeout is how long a follower waits for a recalled fetch before it abandons it. Older leaders
// ignore recalls.
const recallTimeout = 100 * time.Millisecond

// recalls is the leader's side.
type recalls struct {
	mu sync.Mutex
	by map[int32]chan struct{} // for each follower's latest fetch; capacity 1
}

// listen returns the channel on which a follower's fetch is recalled. Its earlier fetches must not
// receive the recall: they have been abandoned, but may still be waiting.
func (r *recalls) listen(follower int32) <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := make(chan struct{}, 1)
	select {
	case <-r.by[follower]: // the recall has overtaken its fetch
		wake(c)
	default:
	}
	r.by[follower] = c
	return c
}

// recall ends a follower's latest fetch, or its next one if none is waiting.
func (r *recalls) recall(follower int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.by[follower] == nil {
		r.by[follower] = make(chan struct{}, 1)
	}
	wake(r.by[follower])
}

// pendingFetch is the follower's side: the fetch that a fetcher is building or waiting for.
type pendingFetch struct {
	recalled chan struct{} // capacity 1; tells runReports to send a recall

	mu       sync.Mutex
	outdated bool               // the fetcher has gained a partition or an epoch since reset
	abandon  context.CancelFunc // nil unless the fetch has been sent
	timeout  *time.Timer        // nil unless it has been recalled
}

// reset is called before a fetch is built.
func (p *pendingFetch) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.outdated = false
}

// outdate ends the fetch soon.
func (p *pendingFetch) outdate() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.outdated = true
	p.recall()
}

// begin is called before the fetch is sent.
func (p *pendingFetch) begin(abandon context.CancelFunc) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.abandon = abandon
	p.recall()
}

// recall acts once on a fetch that is both sent and outdated. The caller holds mu.
func (p *pendingFetch) recall() {
	if p.outdated && p.abandon != nil && p.timeout == nil {
		p.timeout = time.AfterFunc(recallTimeout, p.abandon)
		wake(p.recalled)
	}
}

// end is called when the fetch has returned, and reports whether it was abandoned.
func (p *pendingFetch) end() (abandoned bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	abandoned = p.timeout != nil && !p.timeout.Stop()
	p.abandon, p.timeout = nil, nil
	return abandoned
}

// sendRecall asks the leader to answer the pending fetch.
func (f *fetcher) sendRecall(ctx context.Context) {
	if err := f.report(ctx, nil); err != nil && ctx.Err() == nil {
		f.log.Debug("cannot recall a fetch", "error", err) // it is abandoned after recallTimeout
	}
}
