package api

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/protocol"
)

// The epochs of a fetch that opens a session, or that closes or has none (KIP-227).
const (
	initialSessionEpoch = 0
	finalSessionEpoch   = -1
)

// sessionIdle is the time after which an unused session may be evicted.
// Kafka: 2 minutes, fixed.
const sessionIdle = 2 * time.Minute

// maxSessionPartitions bounds the partitions of all sessions together. Each takes about
// 300 bytes.
const maxSessionPartitions = 100_000

// fetchSessions remembers what readers asked for, so that they need to send only what changes and
// are sent only what changed (KIP-227). The number of slots is limited; a reader without one is
// still served, with full fetches.
type fetchSessions struct {
	slots int
	now   func() time.Time

	mu         sync.Mutex
	byID       map[int32]*fetchSession
	partitions int // total across all sessions
}

func newFetchSessions(slots int) *fetchSessions {
	return &fetchSessions{slots: slots, now: time.Now, byID: map[int32]*fetchSession{}}
}

// begin returns the partitions that a request has to read. The session is nil if there is none; a session
// without an id is tentative until end stores it. The caller must call end before it responds.
func (s *fetchSessions) begin(reader fetchReader, req *protocol.FetchRequest) (*fetchSession, []protocol.FetchTopic, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case req.Version < 7 || req.SessionID == 0 && req.SessionEpoch == finalSessionEpoch:
		return nil, req.Topics, nil
	case req.SessionEpoch == initialSessionEpoch || req.SessionEpoch == finalSessionEpoch:
		if old := s.byID[req.SessionID]; old != nil && old.owner == reader {
			s.remove(old) // a full request ends the session that it names
		}
		if req.SessionEpoch == finalSessionEpoch {
			return nil, req.Topics, nil
		}
		return newFetchSession(reader, req), req.Topics, nil
	}
	return s.resume(reader, req)
}

// resume brings a session up to date with a request. s.mu is held.
func (s *fetchSessions) resume(reader fetchReader, req *protocol.FetchRequest) (*fetchSession, []protocol.FetchTopic, error) {
	session := s.byID[req.SessionID]
	switch {
	case session == nil || session.owner != reader:
		return nil, nil, protocol.Errorf(protocol.FetchSessionIDNotFound, "no fetch session %d", req.SessionID)
	case session.epoch != req.SessionEpoch:
		return nil, nil, protocol.Errorf(protocol.InvalidFetchSessionEpoch, "got epoch %d for fetch session %d, expected %d", req.SessionEpoch, req.SessionID, session.epoch)
	case session.busy:
		return nil, nil, protocol.Errorf(protocol.InvalidFetchSessionEpoch, "fetch session %d has not answered its previous request", req.SessionID)
	case session.byTopicID != usesTopicIDs(req.Version):
		return nil, nil, protocol.Errorf(protocol.FetchSessionTopicIDError, "fetch session %d identifies topics differently from version %d", req.SessionID, req.Version)
	}
	s.partitions -= len(session.byKey)
	session.update(req)
	s.partitions += len(session.byKey)
	if !session.storable() || s.partitions > maxSessionPartitions {
		session.touchAll()
		topics := session.take()
		s.remove(session)
		return nil, topics, nil // as if it had been a full request without a session
	}
	session.epoch = nextSessionEpoch(session.epoch)
	session.used, session.busy = s.now(), true
	return session, session.take(), nil
}

// end creates the session if begin proposed one and there is room, omits unchanged partitions from
// the response, and sets its session id.
func (s *fetchSessions) end(session *fetchSession, resp *protocol.FetchResponse) {
	if session == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	whole := session.id == 0
	if whole && !s.add(session) {
		return
	}
	resp.SessionID = session.id
	session.answered(resp, whole)
	if session.busy = false; s.byID[session.id] != session {
		session.close() // it was removed during the request
	}
}

// add gives a session a slot and an id, if there is room or room can be made. s.mu is held.
func (s *fetchSessions) add(session *fetchSession) bool {
	if !session.storable() || !s.makeRoom(session) {
		return false
	}
	for session.id == 0 || s.byID[session.id] != nil {
		session.id = rand.Int32N(math.MaxInt32) + 1
	}
	session.epoch, session.used = nextSessionEpoch(initialSessionEpoch), s.now()
	s.byID[session.id] = session
	s.partitions += len(session.byKey)
	return true
}

// makeRoom evicts the least recently used sessions until the new one fits. If that is impossible, it
// evicts nothing and returns false.
func (s *fetchSessions) makeRoom(session *fetchSession) bool {
	slots, partitions := len(s.byID)+1, s.partitions+len(session.byKey)
	fits := func() bool { return slots <= s.slots && partitions <= maxSessionPartitions }
	if fits() {
		return true
	}
	victims := s.evictable(session.owner.kind)
	for i, victim := range victims {
		slots, partitions = slots-1, partitions-len(victim.byKey)
		if fits() {
			for _, victim := range victims[:i+1] {
				s.remove(victim)
			}
			return true
		}
	}
	return false
}

// evictable returns the sessions that a reader of this kind may evict, least recently used first: idle
// sessions and, for a follower, those of consumers.
func (s *fetchSessions) evictable(kind Kind) (all []*fetchSession) {
	now := s.now()
	for _, other := range s.byID {
		if now.Sub(other.used) > sessionIdle || kind == Cluster && other.owner.kind == Client {
			all = append(all, other)
		}
	}
	slices.SortFunc(all, func(a, b *fetchSession) int { return a.used.Compare(b.used) })
	return all
}

// remove forgets a session, which may be nil. s.mu is held.
func (s *fetchSessions) remove(session *fetchSession) {
	if session == nil || s.byID[session.id] != session {
		return
	}
	delete(s.byID, session.id)
	s.partitions -= len(session.byKey)
	if !session.busy {
		session.close()
	}
}

// nextSessionEpoch counts from 1 and wraps around to 1.
func nextSessionEpoch(epoch int32) int32 {
	if epoch == math.MaxInt32 {
		return 1
	}
	return epoch + 1
}

// usesTopicIDs reports whether a version of Fetch names topics by id (KIP-516).
func usesTopicIDs(version int16) bool { return version >= 13 }
