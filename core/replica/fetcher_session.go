package replica

import (
	"maps"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// session is a follower's side of a fetch session (KIP-227), in which requests and responses name only
// the partitions that changed. The fetcher's goroutine owns it.
type session struct {
	id    int32 // 0 without a session
	epoch int32 // epoch of the next request; 0 makes it a full request that starts a session
	told  map[*followerRole]position
}

// fill adds to req the positions that the leader does not know. turn rotates the order
// of a full request.
func (s *session) fill(req *kmsg.FetchRequest, positions map[*followerRole]position, turn int, maxBytes int32) {
	req.SessionID, req.SessionEpoch = s.id, s.epoch
	if s.epoch == 0 {
		s.told = maps.Clone(positions)
		addParts(req, sorted(positions, turn), positions, maxBytes)
		return
	}
	changed := map[*followerRole]position{}
	for p, pos := range positions {
		if before, ok := s.told[p]; !ok || before.moved(pos) {
			changed[p], s.told[p] = pos, pos
		}
	}
	if len(changed) > 0 {
		addParts(req, sorted(changed, 0), changed, maxBytes)
	}
	if len(s.told) > len(positions) {
		s.forget(req, positions)
	}
}

// moved reports whether the new position, now, has to be sent to the leader.
func (pos position) moved(now position) bool {
	pos.known = now.known // the leader knows what it has sent
	return pos != now
}

// forget removes dropped and paused partitions from the session, since an error would end every long
// poll immediately. A recreated replica has its predecessor's key, which must stay.
func (s *session) forget(req *kmsg.FetchRequest, positions map[*followerRole]position) {
	fetched := make(map[partitionKey]bool, len(positions))
	for p := range positions {
		fetched[p.key] = true
	}
	byTopic := map[[16]byte]int{}
	for p := range s.told {
		if _, ok := positions[p]; ok {
			continue
		}
		delete(s.told, p)
		if fetched[p.key] {
			continue
		}
		i, known := byTopic[p.key.topic]
		if !known {
			t := kmsg.NewFetchRequestForgottenTopic()
			t.Topic, t.TopicID = p.topic, p.key.topic
			i = len(req.ForgottenTopics)
			req.ForgottenTopics, byTopic[p.key.topic] = append(req.ForgottenTopics, t), i
		}
		req.ForgottenTopics[i].Partitions = append(req.ForgottenTopics[i].Partitions, p.key.partition)
	}
}

// answered advances the session. If the leader grants no session, every request is a full request.
func (s *session) answered(resp *kmsg.FetchResponse) {
	switch {
	case resp.SessionID == 0:
		*s = session{}
	case s.epoch == math.MaxInt32:
		s.id, s.epoch = resp.SessionID, 1
	default:
		s.id, s.epoch = resp.SessionID, s.epoch+1
	}
}

// lost forces a full request after a request with an unknown outcome. The old ID stays, so that the
// leader closes that session.
func (s *session) lost() { s.epoch, s.told = 0, nil }

// sessionOver reports whether a leader refused a request because of its session, which it may
// have dropped to make room.
func (s *session) sessionOver(err error) bool {
	switch protocol.CodeOf(err) {
	case protocol.FetchSessionIDNotFound, protocol.InvalidFetchSessionEpoch, protocol.FetchSessionTopicIDError:
		return s.epoch != 0 // a full request cannot fail this way
	}
	return false
}
