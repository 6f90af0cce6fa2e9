package replica

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// session is a follower's side of a fetch session (KIP-227), in which requests and responses name only
// the partitions that changed. The fetcher's goroutine owns it.
type session struct {
	id    int32 // 0 without a session
	epoch int32 // epoch of the next request; 0 makes it a full request that starts a session

	positions map[*followerRole]position // every partition of the next request, named or not
	changed   map[*followerRole]position // those that the leader has yet to be told
	dropped   map[partitionKey]string    // partitions that it has yet to forget, with their topics' names
	// unconfirmed has the partitions whose logs the leader has to compare with its own before any early fetch.
	unconfirmed map[*followerRole]bool
}

func newSession() session {
	return session{
		positions: map[*followerRole]position{}, changed: map[*followerRole]position{},
		dropped: map[partitionKey]string{}, unconfirmed: map[*followerRole]bool{},
	}
}

// set adds a partition, or changes its position.
func (s *session) set(p *followerRole, pos position) {
	before, ok := s.positions[p]
	if !ok || before.moved(pos) {
		s.changed[p] = pos
	}
	if !ok || before.epoch != pos.epoch || before.offset > pos.offset {
		s.unconfirmed[p] = true
	}
	s.positions[p] = pos
}

// drop removes a partition. Paused partitions are dropped too, since an error would end every long poll
// immediately.
func (s *session) drop(p *followerRole) {
	if _, ok := s.positions[p]; ok {
		delete(s.positions, p)
		delete(s.changed, p)
		s.dropped[p.key] = p.topic
	}
}

// fill adds to req what the leader does not know. turn rotates the order of a full request.
func (s *session) fill(req *kmsg.FetchRequest, turn int, maxBytes int32) {
	req.SessionID, req.SessionEpoch = s.id, s.epoch
	if s.epoch == 0 {
		addParts(req, sorted(s.positions, turn), s.positions, maxBytes)
	} else {
		addParts(req, sorted(s.changed, 0), s.changed, maxBytes)
		s.forget(req)
	}
	// Replace the maps: a cleared map keeps its size, which makes every later iteration slow.
	s.changed, s.dropped = map[*followerRole]position{}, map[partitionKey]string{}
	if len(s.unconfirmed) > 0 {
		s.unconfirmed = map[*followerRole]bool{}
	}
}

// moved reports whether the new position, now, has to be sent to the leader.
func (pos position) moved(now position) bool {
	pos.known = now.known // the leader knows what it has sent
	return pos != now
}

// forget adds the dropped partitions to req. A resumed or recreated replica has the same key, which must stay.
func (s *session) forget(req *kmsg.FetchRequest) {
	for p := range s.changed {
		delete(s.dropped, p.key)
	}
	byTopic := map[[16]byte]int{}
	for key, name := range s.dropped {
		i, known := byTopic[key.topic]
		if !known {
			t := kmsg.NewFetchRequestForgottenTopic()
			t.Topic, t.TopicID = name, key.topic
			i = len(req.ForgottenTopics)
			req.ForgottenTopics, byTopic[key.topic] = append(req.ForgottenTopics, t), i
		}
		req.ForgottenTopics[i].Partitions = append(req.ForgottenTopics[i].Partitions, key.partition)
	}
}

// answered advances the session. If the leader grants no session, every request is a full request.
func (s *session) answered(resp *kmsg.FetchResponse) { s.advance(resp.SessionID) }

func (s *session) advance(id int32) {
	switch {
	case id == 0:
		s.id, s.epoch = 0, 0
	case s.epoch == math.MaxInt32:
		s.id, s.epoch = id, 1
	default:
		s.id, s.epoch = id, s.epoch+1
	}
}

// lost forces a full request after a request with an unknown outcome. The old ID stays, so that the
// leader closes that session.
func (s *session) lost() { s.epoch = 0 }

// sessionOver reports whether a leader refused a request because of its session, which it may
// have dropped to make room.
func (s *session) sessionOver(err error) bool {
	switch protocol.CodeOf(err) {
	case protocol.FetchSessionIDNotFound, protocol.InvalidFetchSessionEpoch, protocol.FetchSessionTopicIDError:
		return s.epoch != 0 // a full request cannot fail this way
	}
	return false
}
