package server

import (
	"context"
	"errors"
	"slices"
	"sync"
)

// keptFree is the number of bytes that a produce request may keep without being charged. It is
// enough for a few partitions, so that small requests never wait.
const keptFree = 1 << 10

// minKeptLimit is the number of bytes that any produce request may keep, however small the budget.
const minKeptLimit = 1 << 20

// errTooWide is returned when a request exceeds the per-request limit.
var errTooWide = errors.New("the request names too many partitions")

// kept is the budget for the per-partition state that produce requests hold until they are
// answered. A request acquires it incrementally as it arrives and releases it all at the end. A
// waiting request keeps what it holds, which could deadlock. One request at a time may therefore
// overdraw the budget, so that it can finish and release its memory.
type kept struct {
	size int64 // bytes
	most int64 // limit for one request

	mu      sync.Mutex
	free    int64 // negative if beyond has overdrawn the budget
	beyond  *share
	waiting []*keptWait // requests that already hold memory come first
}

// share is one request's part of the budget. The reader acquires it and the writer releases it,
// never concurrently.
type share struct {
	asked int64 // bytes, including keptFree
	held  int64 // bytes charged to the budget
}

type keptWait struct {
	share *share
	n     int64
	ready chan struct{} // closed with kept.mu held once n belongs to share
}

func newKept(bytes int64) *kept {
	return &kept{size: bytes, free: bytes, most: max(bytes, minKeptLimit)}
}

// expect returns errTooWide if a request can never get n more bytes.
func (k *kept) expect(s *share, n int64) error {
	if s.asked+n > k.most {
		return errTooWide
	}
	return nil
}

// try takes n bytes if it can do so without waiting. The only possible error is errTooWide.
func (k *kept) try(s *share, n int64) (ok bool, err error) {
	if err := k.expect(s, n); err != nil {
		return false, err
	}
	if s.asked += n; s.asked <= keptFree {
		return true, nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return (len(k.waiting) == 0 || k.beyond == s) && k.grant(s, n), nil
}

// grant gives a request n bytes if they are free or it may overdraw the budget. k.mu is held.
func (k *kept) grant(s *share, n int64) bool {
	if k.free < n && k.beyond == nil {
		k.beyond = s
	}
	if k.free < n && k.beyond != s {
		return false
	}
	k.free -= n
	s.held += n
	return true
}

// wait blocks until it has acquired the n bytes that try could not.
func (k *kept) wait(ctx context.Context, s *share, n int64) error {
	w := &keptWait{s, n, make(chan struct{})}
	k.mu.Lock()
	at := len(k.waiting)
	if s.held > 0 { // a request that already holds memory finishes sooner
		at = slices.IndexFunc(k.waiting, func(other *keptWait) bool { return other.share.held == 0 })
		if at < 0 {
			at = len(k.waiting)
		}
	}
	k.waiting = slices.Insert(k.waiting, at, w)
	k.serve()
	k.mu.Unlock()
	select {
	case <-w.ready:
		return nil
	case <-ctx.Done():
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if at := slices.Index(k.waiting, w); at >= 0 {
		k.waiting = slices.Delete(k.waiting, at, at+1)
		k.serve() // the next waiter may need less
	}
	return ctx.Err()
}

// give releases all of a request's memory.
func (k *kept) give(s *share) {
	if s.held > 0 {
		k.mu.Lock()
		k.free += s.held
		if k.beyond == s {
			k.beyond = nil
		}
		k.serve()
		k.mu.Unlock()
	}
	*s = share{}
}

// serve wakes the waiters that can now proceed. k.mu is held.
func (k *kept) serve() {
	for len(k.waiting) > 0 && k.grant(k.waiting[0].share, k.waiting[0].n) {
		close(k.waiting[0].ready)
		k.waiting = slices.Delete(k.waiting, 0, 1)
	}
}
