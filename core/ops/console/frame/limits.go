package frame

import (
	"context"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	maxFormBytes  = 4 << 20
	maxLoginBytes = 64 << 10

	// maxWorking is how many pages and changes a node works on at once. Others wait for their turn.
	maxWorking        = 8
	maxWorkingPerUser = maxWorking / 2
	// maxRequests and maxStreams bound what is working or waiting. One user gets at most a quarter.
	maxRequests = 64
	maxStreams  = 16
	userShare   = 4

	requestTimeout = 15 * time.Second
	streamTimeout  = 15 * time.Minute
)

var errBusy = Errorf(http.StatusTooManyRequests, "the console of this node is busy; try again")

// limits keep the console from using up the node, or the admin listener's connections.
type limits struct {
	working           *semaphore.Weighted
	requests, streams places
}

func newLimits() *limits {
	return &limits{working: semaphore.NewWeighted(maxWorking), requests: places{limit: maxRequests}, streams: places{limit: maxStreams}}
}

// enter gives a request a place among those that are working or waiting.
func (l *limits) enter(kind Kind, user string) (*ticket, error) {
	if kind == Stream {
		if p := l.streams.take(user); p != nil {
			return p, nil
		}
		return nil, Errorf(http.StatusTooManyRequests,
			"too many searches, live tails and downloads are running: a node allows %d, and %d for each user; stop one and try again",
			maxStreams, maxStreams/userShare)
	}
	if p := l.requests.take(user); p != nil {
		return p, nil
	}
	return nil, errBusy
}

// work waits for the turn of a page or a change. It queues behind the user's own requests first, so that one user's
// backlog does not delay the others.
func (l *limits) work(ctx context.Context, p *ticket) (done func(), err error) {
	if p.user.working.Acquire(ctx, 1) != nil {
		return nil, errBusy
	}
	if l.working.Acquire(ctx, 1) != nil {
		p.user.working.Release(1)
		return nil, errBusy
	}
	return func() {
		l.working.Release(1)
		p.user.working.Release(1)
	}, nil
}

// places counts requests in all and by user.
type places struct {
	limit int

	mu     sync.Mutex
	taken  int
	byUser map[string]*usage
}

// usage is what one user holds.
type usage struct {
	name    string
	taken   int
	working *semaphore.Weighted
}

// ticket is the place of one request.
type ticket struct {
	among *places
	user  *usage
}

// take returns nil if there is no place for the user.
func (p *places) take(user string) *ticket {
	p.mu.Lock()
	defer p.mu.Unlock()
	u := p.byUser[user]
	if u == nil {
		u = &usage{name: user, working: semaphore.NewWeighted(maxWorkingPerUser)}
	}
	if p.taken >= p.limit || u.taken >= p.limit/userShare {
		return nil
	}
	if p.byUser == nil {
		p.byUser = map[string]*usage{}
	}
	p.byUser[user] = u
	p.taken++
	u.taken++
	return &ticket{p, u}
}

func (p *ticket) leave() {
	p.among.mu.Lock()
	defer p.among.mu.Unlock()
	p.among.taken--
	p.user.taken--
	if p.user.taken == 0 {
		delete(p.among.byUser, p.user.name)
	}
}
