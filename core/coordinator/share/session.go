package share

import (
	"context"
	"math"
	"time"

	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

// The epochs with which a member opens and closes its session.
const (
	openEpoch  int32 = 0
	closeEpoch int32 = -1
)

type sessionKey struct{ group, member string }

// session is a member's set of partitions on this broker. One request at a time owns it.
type session struct {
	group     *group
	member    string
	turn      chan struct{} // full while the session is owned
	interrupt func()        // ends the wait of the request that owns it; guarded by the manager's mutex

	closed     bool
	epoch      int32 // of the next request
	connection uint64
	unbind     func() bool // stops watching the connection; nil before the first request
	lastUsed   time.Time
	entries    map[statestore.Key]*entry
	watchlist  *replica.Watchlist
}

// entry is one partition of a session.
type entry struct {
	key     statestore.Key
	watched *replica.Watched
	queue   *queue             // nil until it has been fetched
	failure protocol.ErrorCode // what the member was last told
}

func newSession(g *group, member string) *session {
	return &session{
		group: g, member: member, turn: make(chan struct{}, 1), interrupt: func() {},
		entries: map[statestore.Key]*entry{}, watchlist: replica.NewWatchlist(),
	}
}

// begin takes a member's session for a request, and checks and advances its epoch. connection must end when the client's
// connection does. The returned context also ends if the member sends another request, having given up on this one.
func (m *Manager) begin(connection context.Context, r *Request) (_ context.Context, _ *session, end func(), err error) {
	s, err := m.take(connection, r)
	if err != nil {
		return nil, nil, nil, err
	}
	if r.Epoch > openEpoch && r.Epoch != s.epoch {
		defer s.give()
		return nil, nil, nil, protocol.Errorf(protocol.InvalidShareSessionEpoch, "the share session expects epoch %d, not %d", s.epoch, r.Epoch)
	}
	s.epoch = r.Epoch%math.MaxInt32 + 1
	s.bind(connection, r.Connection)
	ctx, cancel := context.WithCancel(connection)
	m.mu.Lock()
	s.interrupt = cancel
	m.mu.Unlock()
	return ctx, s, func() {
		cancel()
		s.lastUsed = time.Now()
		if r.Epoch == closeEpoch {
			s.close()
		}
		s.give()
	}, nil
}

func (m *Manager) take(ctx context.Context, r *Request) (*session, error) {
	for {
		s, err := m.find(sessionKey{r.Group, r.Member}, r.Epoch == openEpoch)
		if err != nil {
			return nil, err
		}
		// The wait is short, because find has interrupted the owner. Giving up could leave a new session without a
		// connection to end it.
		s.turn <- struct{}{}
		if !s.closed {
			return s, nil
		}
		s.give()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
}

func (s *session) give() { <-s.turn }

// bind ends the session with the connection that used it last. The end of an earlier one changes nothing.
func (s *session) bind(connection context.Context, id uint64) {
	if s.unbind != nil {
		if id == s.connection {
			return
		}
		s.unbind()
	}
	s.connection = id
	s.unbind = context.AfterFunc(connection, func() {
		s.turn <- struct{}{}
		defer s.give()
		if s.connection == id {
			s.close()
		}
	})
}

// update adds and then removes partitions. A request that opens the session lists all of them.
func (s *session) update(r *FetchRequest) error {
	listed := make(map[statestore.Key]bool, len(r.Partitions))
	added := 0
	for _, p := range r.Partitions {
		if !listed[p.Key] && s.entries[p.Key] == nil {
			added++
		}
		listed[p.Key] = true
	}
	if err := s.group.m.reserve(added); err != nil {
		return err
	}
	for _, p := range r.Partitions {
		if s.entries[p.Key] == nil {
			e := &entry{key: p.Key}
			e.watched, s.entries[p.Key] = s.watchlist.Add(e), e
		}
	}
	s.group.mu.Lock()
	defer s.group.mu.Unlock()
	for _, key := range r.Forget {
		s.remove(key)
	}
	if r.Epoch == openEpoch {
		for key := range s.entries {
			if !listed[key] {
				s.remove(key)
			}
		}
	}
	if r.Epoch == openEpoch || time.Since(s.lastUsed) > absence {
		s.recheck()
	}
	return nil
}

// absence is the silence after which a member may have been out of its group, so that the offsets could be reset.
const absence = 10 * time.Second

// recheck saves the session's queues, which fails for those whose offsets were reset. The caller holds the group's mutex.
func (s *session) recheck() {
	for _, e := range s.entries {
		e.failure = protocol.None
		e.watched.Touch()
		if q := e.queue; q != nil && q.loaded && q.err == nil {
			q.changed()
		}
	}
}

// attach makes e watch q, which may be nil. The caller holds the group's mutex.
func (s *session) attach(e *entry, q *queue) {
	if e.queue == q {
		return
	}
	if e.queue != nil {
		delete(e.queue.watchers, e.watched)
		s.group.dropIfUnused(e.queue)
	}
	e.queue = q
	if q != nil {
		if q.watchers[e.watched] = struct{}{}; q.loaded {
			q.changed() // see recheck
		}
	}
}

// remove takes a partition out of the session. The member keeps its locks there. The caller holds the group's mutex.
func (s *session) remove(key statestore.Key) {
	if e := s.entries[key]; e != nil {
		s.attach(e, nil)
		e.watched.Remove()
		delete(s.entries, key)
		_ = s.group.m.reserve(-1) // giving back cannot fail
	}
}

// close releases the member's locks. Its next session can begin only afterwards, so that one's locks are safe.
func (s *session) close() {
	if s.closed {
		return
	}
	s.closed = true
	s.unbind()
	g := s.group
	g.mu.Lock()
	for _, q := range g.queues {
		q.release(func(held status) bool { return held.holder == s.member })
	}
	for key := range s.entries {
		s.remove(key)
	}
	g.startWriter()
	g.mu.Unlock()
	g.m.forget(s)
}
