package remotelog

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/quorate/quorate/core/sleep"
)

// ErrPending means that a download has to finish or find room first. The caller's Waiter is told when to ask again.
var ErrPending = errors.New("the records are being downloaded")

// A Waiter is told that a call that returned ErrPending may now get further. It must be comparable, and must not block.
type Waiter interface{ Downloaded() }

const (
	// claimTime is how long a download is kept for the reader that asked for it. Otherwise, too many readers would evict
	// each other's downloads before any had been used.
	claimTime = 2 * time.Second
	// idleTime is how long unused memory is kept. A consumer may take five minutes between two fetches.
	idleTime = 6 * time.Minute
	// retryPause follows a failed download. It also keeps clients, which retry at once, from flooding the store.
	retryPause = 200 * time.Millisecond
	attempts   = 3
	// minCost bounds the number of items.
	minCost = 4 << 10
)

// place identifies a range of an object.
type place struct {
	folder, name string
	at           int64
}

// A download is a request for a value that will take cost bytes.
type download[V any] struct {
	place
	cost int64
	run  func(context.Context) (V, error)
}

type item[V any] struct {
	download[V]
	value V // immutable once done is set

	err     error
	done    bool
	users   int
	claimed time.Time // it stays until then
	used    time.Time
	waiters waiters
	element *list.Element
}

type waiters map[Waiter]struct{}

func (ws *waiters) add(w Waiter) {
	if *ws == nil {
		*ws = waiters{}
	}
	(*ws)[w] = struct{}{}
}

func (ws waiters) tell() {
	for w := range ws {
		w.Downloaded()
	}
}

// cache downloads values in the background. Its budget covers those that are being downloaded, kept and used. Only a
// value that is larger than the whole budget exceeds it, and then it is the only one.
type cache[V any] struct {
	budget int64
	queue  chan *item[V] // its capacity limits the concurrent downloads

	mu      sync.Mutex
	items   map[place]*item[V]
	order   list.List // least recently used first
	bytes   int64
	running int
	blocked waiters // they have found no room
}

func newCache[V any](budget int64, downloads int) *cache[V] {
	return &cache[V]{budget: budget, queue: make(chan *item[V], downloads), items: map[place]*item[V]{}}
}

// get returns an item, which the caller must release, or ErrPending, or the error of its download.
func (c *cache[V]) get(d download[V], w Waiter) (*item[V], error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	it, now := c.items[d.place], time.Now()
	if it != nil && it.err != nil {
		c.remove(it)
		if !it.claimed.IsZero() { // a reader has asked for it
			return nil, it.err
		}
		it = nil
	}
	if it == nil {
		it = c.start(d, cap(c.queue), now)
	}
	switch {
	case it == nil:
		c.blocked.add(w)
	case !it.done:
		it.waiters.add(w)
	default:
		it.users, it.used = it.users+1, now
		c.order.MoveToBack(it.element)
		return it, nil
	}
	return nil, ErrPending
}

// peek returns a value if it is there.
func (c *cache[V]) peek(at place) (value V, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	it := c.items[at]
	if it == nil || !it.done || it.err != nil {
		return value, false
	}
	it.used = time.Now()
	c.order.MoveToBack(it.element)
	return it.value, true
}

// prefetch returns a value that is there already. Otherwise it starts the download, if that keeps no reader waiting.
func (c *cache[V]) prefetch(d download[V]) (value V, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch it := c.items[d.place]; {
	case it == nil:
		c.start(d, cap(c.queue)/2, time.Now())
	case it.done:
		return it.value, it.err
	}
	return value, ErrPending
}

// start returns nil if there is no room. The caller holds mu.
func (c *cache[V]) start(d download[V], maxRunning int, now time.Time) *item[V] {
	d.cost = max(d.cost, minCost)
	if len(c.blocked) > 0 || c.running >= maxRunning {
		return nil
	}
	tooFull := func(*item[V]) bool { return c.bytes > 0 && c.bytes+d.cost > c.budget }
	c.evictWhile(now, tooFull)
	if tooFull(nil) {
		return nil
	}
	it := &item[V]{download: d, used: now}
	it.element, c.items[d.place] = c.order.PushBack(it), it
	c.bytes, c.running = c.bytes+d.cost, c.running+1
	c.queue <- it // running bounds its length
	return it
}

func (c *cache[V]) evictWhile(now time.Time, more func(*item[V]) bool) {
	for e := c.order.Front(); e != nil; {
		it := e.Value.(*item[V]) //nolint:errcheck // the list holds nothing else
		if !more(it) {
			return
		}
		e = e.Next()
		if it.done && it.users == 0 && !now.Before(it.claimed) {
			c.remove(it)
		}
	}
}

func (c *cache[V]) remove(it *item[V]) {
	delete(c.items, it.place)
	c.order.Remove(it.element)
	c.bytes -= it.cost
}

// release ends a use. If spent is set, the reader will not come back to the item.
func (c *cache[V]) release(it *item[V], spent bool) {
	c.change(func() bool {
		it.users--
		if spent {
			it.claimed = time.Time{}
		}
		return spent && it.users == 0
	})
}

// change runs f under mu, and tells the blocked waiters if f reports that there may be room.
func (c *cache[V]) change(f func() (room bool)) {
	var blocked waiters
	c.mu.Lock()
	if f() {
		blocked, c.blocked = c.blocked, nil
	}
	c.mu.Unlock()
	blocked.tell()
}

// run carries out the downloads until ctx ends.
func (c *cache[V]) run(ctx context.Context) {
	var downloads sync.WaitGroup
	defer downloads.Wait()
	var review <-chan time.Time // nil while the cache is empty
	for {
		empty := false
		select {
		case <-ctx.Done():
			return
		case it := <-c.queue:
			downloads.Go(func() { c.fill(ctx, it) })
		case now := <-review:
			c.change(func() bool {
				c.evictWhile(now, func(it *item[V]) bool { return now.Sub(it.used) > idleTime })
				review, empty = nil, len(c.items) == 0
				return true // claims may have expired
			})
		}
		if review == nil && !empty {
			review = time.After(claimTime / 8)
		}
	}
}

func (c *cache[V]) fill(ctx context.Context, it *item[V]) {
	value, err := it.run(ctx)
	for n := 1; n < attempts && err != nil && !errors.Is(err, context.DeadlineExceeded); n++ {
		if sleep.For(ctx, retryPause) {
			value, err = it.run(ctx)
		}
	}
	var waiting waiters
	c.change(func() bool {
		it.value, it.err, it.done, it.run = value, err, true, nil
		if waiting, it.waiters = it.waiters, nil; len(waiting) > 0 {
			it.claimed = time.Now().Add(claimTime)
		}
		c.running--
		return true
	})
	waiting.tell()
}
