package replica

import (
	"context"
	"sync"
)

// A follower that gains a partition recalls the fetch that is waiting at the leader: it asks the leader to
// answer now. Abandoning the fetch instead would lose the session, and the next request would have to name
// every partition. On the wire a recall is a report without partitions.
//
// If a recall is lost, the new partition waits for at most Config.FetchMaxWait.

// recalls is the leader's side.
type recalls struct {
	mu sync.Mutex
	by map[int32]chan struct{} // for each follower's latest fetch; capacity 1
}

// listen returns the channel on which a follower's fetch is recalled. Its earlier fetches must not
// receive the recall: the follower no longer awaits them, but they may still be waiting here.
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

// sendRecall asks the leader to answer the pending fetch.
func (f *fetcher) sendRecall(ctx context.Context) {
	if err := f.report(ctx, nil); err != nil && ctx.Err() == nil {
		f.log.Debug("cannot recall a fetch", "error", err)
	}
}
