package dnsfallback

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// patience is how long a look-up may take before the last good addresses are used instead.
	patience = 100 * time.Millisecond
	// maxNames bounds the names that are remembered.
	maxNames = 4096
	// prefetchInterval is how often Prefetch checks its names, and refreshAge is the age at which it renews an answer.
	prefetchInterval = time.Second
	refreshAge       = 30 * time.Second
)

// names belongs to the process, so that every kind of connection to a host benefits from the others.
var names = cache{known: map[string]answer{}, pending: map[string]*query{}}

type cache struct {
	mu      sync.Mutex
	known   map[string]answer
	pending map[string]*query
}

// An answer is the last good result for a name.
type answer struct {
	hosts    []string
	received time.Time
}

// A query is a look-up under way. All callers share it.
type query struct {
	began time.Time
	done  chan struct{} // closed when hosts or err is set
	hosts []string
	err   error
}

// Lookup returns the IP addresses of a host. If the name server is slow or fails, it returns the last good ones, if there
// are any. A prompt answer that the name does not exist is an error.
func Lookup(ctx context.Context, host string) ([]string, error) {
	if !isName(host) {
		return []string{host}, nil
	}
	last, q := names.last(host), names.ask(host)
	var late <-chan time.Time
	if last.hosts != nil {
		late = time.After(patience - time.Since(q.began))
	}
	select {
	case <-q.done:
	case <-late:
		return slices.Clone(last.hosts), nil
	case <-ctx.Done():
		return nil, unanswered(host, ctx.Err())
	}
	if q.err != nil && last.hosts != nil && !isNotFound(q.err) {
		return slices.Clone(last.hosts), nil
	}
	return slices.Clone(q.hosts), q.err
}

func unanswered(name string, cause error) error {
	return &net.DNSError{Err: "the name server has not answered", Name: name, IsTimeout: true, UnwrapErr: cause}
}

func isNotFound(err error) bool {
	failure, ok := errors.AsType[*net.DNSError](err)
	return ok && failure.IsNotFound
}

// Prefetch keeps the names in addresses resolved until ctx ends. It is for peers that are first dialled in an emergency,
// as a follower is in an election.
func Prefetch(ctx context.Context, addresses func() []string) {
	tick := time.NewTicker(prefetchInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		for _, address := range addresses() {
			if name, _, ok := splitName(address); ok && time.Since(names.last(name).received) >= refreshAge {
				names.ask(name)
			}
		}
	}
}

func (c *cache) last(name string) answer {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.known[name]
}

// ask starts a query, unless one is under way. Only the system's own timeouts end it.
func (c *cache) ask(name string) *query {
	c.mu.Lock()
	defer c.mu.Unlock()
	if q := c.pending[name]; q != nil {
		return q
	}
	q := &query{began: time.Now(), done: make(chan struct{})}
	c.pending[name] = q
	go c.resolve(net.DefaultResolver, name, q)
	return q
}

func (c *cache) resolve(system *net.Resolver, name string, q *query) {
	defer close(q.done)
	found, err := system.LookupIPAddr(context.Background(), name)
	if err == nil && len(found) == 0 {
		err = &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	q.err = err
	for _, ip := range found {
		q.hosts = append(q.hosts, ip.String())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.pending, name)
	if err != nil {
		return
	}
	delete(c.known, name)
	for other := range c.known {
		if len(c.known) < maxNames {
			break
		}
		delete(c.known, other)
	}
	c.known[name] = answer{q.hosts, time.Now()}
}
