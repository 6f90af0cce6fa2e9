package remotelog

import (
	"errors"
	"sync"
	"time"
)

const (
	// questsPerDownload leaves room for the quests whose readers have yet to come back.
	questsPerDownload = 4
	// maxHeld bounds the trailers of one quest. It usually has three: the newest one, a page's and a chunk's.
	maxHeld = 8
)

// A quest keeps the trailers that one waiter has been given, until its call gets to the end. Each call starts again at the
// newest trailer, so too many readers would otherwise evict each other's first steps, and none would finish.
type quest struct {
	all    *quests
	waiter Waiter

	// Guarded by all.mu.
	held   map[place]*Trailer
	expiry *time.Timer // runs from a notification until the waiter comes back
}

// quests admits a limited number of waiters to download trailers.
type quests struct {
	limit int

	mu      sync.Mutex
	open    map[Waiter]*quest
	blocked waiters
}

// Downloaded implements Waiter.
func (q *quest) Downloaded() {
	q.all.mu.Lock()
	if q.all.open[q.waiter] == q {
		q.expiry.Reset(claimTime)
	}
	q.all.mu.Unlock()
	q.waiter.Downloaded()
}

// of returns the quest of a waiter that has come back, or nil.
func (qs *quests) of(w Waiter) *quest {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	q := qs.open[w]
	if q != nil {
		q.expiry.Stop()
	}
	return q
}

// begin returns nil if there are too many quests. The waiter is then told when one ends.
func (qs *quests) begin(w Waiter) *quest {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	switch {
	case qs.open[w] != nil:
	case len(qs.open) >= qs.limit:
		qs.blocked.add(w)
	default:
		q := &quest{all: qs, waiter: w, held: map[place]*Trailer{}}
		q.expiry, qs.open[w] = time.AfterFunc(idleTime, q.end), q
	}
	return qs.open[w]
}

func (q *quest) end() {
	var blocked waiters
	q.all.mu.Lock()
	q.expiry.Stop()
	if q.all.open[q.waiter] == q {
		delete(q.all.open, q.waiter)
		blocked, q.all.blocked = q.all.blocked, nil
	}
	q.all.mu.Unlock()
	blocked.tell()
}

func (q *quest) trailer(at place) *Trailer {
	q.all.mu.Lock()
	defer q.all.mu.Unlock()
	return q.held[at]
}

func (q *quest) hold(at place, t *Trailer) {
	q.all.mu.Lock()
	defer q.all.mu.Unlock()
	if len(q.held) < maxHeld {
		q.held[at] = t
	}
}

// A call is one attempt to answer a waiter about a chain.
type call struct {
	*Reader
	Chain
	waiter Waiter
	quest  *quest // nil as long as the cache has all trailers
}

func (r *Reader) call(c Chain, w Waiter) *call { return &call{r, c, w, r.quests.of(w)} }

// finish ends the quest, unless the call has to be repeated.
func (c *call) finish(err *error) {
	if c.quest != nil && !errors.Is(*err, ErrPending) {
		c.quest.end()
	}
}

// load is the call's Loader.
func (c *call) load(ref Ref) (*Trailer, error) {
	d := c.trailer(c.Folder, ref)
	if c.quest == nil {
		if t, ok := c.trailers.peek(d.place); ok {
			return t, nil
		}
		if c.quest = c.quests.begin(c.waiter); c.quest == nil {
			return nil, ErrPending
		}
	}
	if t := c.quest.trailer(d.place); t != nil {
		return t, nil
	}
	it, err := c.trailers.get(d, c.quest)
	if err != nil {
		return nil, err
	}
	c.quest.hold(d.place, it.value)
	c.trailers.release(it, true)
	return it.value, nil
}

// getBlock returns an item that the caller must release.
func (c *call) getBlock(t *Trailer, i int) (*item[[]byte], error) {
	if c.quest == nil {
		return c.blocks.get(c.block(t, i), c.waiter)
	}
	return c.blocks.get(c.block(t, i), c.quest)
}
