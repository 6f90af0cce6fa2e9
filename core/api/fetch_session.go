package api

import (
	"slices"
	"time"

	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/protocol"
)

// fetchSession holds the partitions that one reader is fetching. fetchSessions.mu guards it.
type fetchSession struct {
	id        int32 // 0: not stored yet
	epoch     int32 // expected in the next request
	owner     fetchReader
	byTopicID bool
	badName   bool // a request contained an invalid topic name
	used      time.Time
	byKey     map[fetchKey]*sessionPartition
	order     []*sessionPartition // read order; partitions that returned records move to the end
}

// fetchReader identifies the owner of a session. No other reader may continue or close it, because
// its responses name the owner's topics.
type fetchReader struct {
	kind      Kind
	principal string
}

func readerOf(s *Session) fetchReader { return fetchReader{s.Kind, s.Principal} }

// fetchKey names a partition as the reader does: by the topic's name or its id.
type fetchKey struct {
	name      string
	id        [16]byte
	partition int32
}

// sessionPartition holds the last request and response state of a partition.
type sessionPartition struct {
	key            fetchKey
	ask            protocol.FetchPartition
	mark, logStart int64 // last sent to the reader; -1: none, or an error
	gone           bool  // not part of the session any more
}

// newFetchSession returns the session that a full fetch begins.
func newFetchSession(owner fetchReader, req *protocol.FetchRequest) *fetchSession {
	s := &fetchSession{owner: owner, byTopicID: usesTopicIDs(req.Version), byKey: map[fetchKey]*sessionPartition{}}
	s.update(req)
	return s
}

// storable reports whether the session may be cached. An invalid topic name can be 4 KiB long, which the
// limit on partitions does not account for.
func (s *fetchSession) storable() bool {
	return len(s.byKey) > 0 && !s.badName
}

// update applies a request's added, changed and forgotten partitions.
func (s *fetchSession) update(req *protocol.FetchRequest) {
	for _, t := range req.Topics {
		s.badName = s.badName || !s.byTopicID && !metadata.IsTopicName(t.Name)
		for _, p := range t.Partitions {
			key := fetchKey{t.Name, t.ID, p.Partition}
			known := s.byKey[key]
			if known == nil {
				known = &sessionPartition{key: key, mark: -1, logStart: -1}
				s.byKey[key] = known
				s.order = append(s.order, known)
			}
			known.ask = p
		}
	}
	forgotten := false
	for _, t := range req.Forgotten {
		for _, partition := range t.Partitions {
			key := fetchKey{t.Name, t.ID, partition}
			if known := s.byKey[key]; known != nil {
				known.gone, forgotten = true, true
				delete(s.byKey, key)
			}
		}
	}
	if forgotten {
		s.reorder(func(*sessionPartition) bool { return false })
	}
}

// reorder moves the partitions selected by last to the end, and drops removed partitions.
func (s *fetchSession) reorder(last func(*sessionPartition) bool) {
	front := make([]*sessionPartition, 0, len(s.byKey))
	var back []*sessionPartition
	for _, p := range s.order {
		switch {
		case p.gone:
		case last(p):
			back = append(back, p)
		default:
			front = append(front, p)
		}
	}
	s.order = slices.Concat(front, back)
}

// topics returns the partitions to read, in order.
func (s *fetchSession) topics() []protocol.FetchTopic {
	var topics []protocol.FetchTopic
	for _, p := range s.order {
		last := len(topics) - 1
		if last < 0 || topics[last].Name != p.key.name || topics[last].ID != p.key.id {
			topics = append(topics, protocol.FetchTopic{Name: p.key.name, ID: p.key.id})
			last++
		}
		ask := p.ask
		ask.KnownMark = max(ask.KnownMark, p.mark)
		topics[last].Partitions = append(topics[last].Partitions, ask)
	}
	return topics
}

// answered records what is sent to the reader. An incremental response includes only the partitions
// with records, an error or changed offsets.
func (s *fetchSession) answered(resp *protocol.FetchResponse, whole bool) {
	gave := map[*sessionPartition]bool{}
	topics := resp.Topics[:0]
	for _, t := range resp.Topics {
		changed := t.Partitions[:0]
		for _, p := range t.Partitions {
			known := s.byKey[fetchKey{t.Name, t.ID, p.Partition}]
			if known == nil || known.note(&p) || whole {
				changed = append(changed, p)
			}
			if known != nil && p.Records != nil {
				gave[known] = true
			}
		}
		if t.Partitions = changed; len(changed) > 0 || whole {
			topics = append(topics, t)
		}
	}
	resp.Topics = topics
	if len(gave) > 0 {
		s.reorder(func(p *sessionPartition) bool { return gave[p] })
	}
}

// note records a result and reports whether it differs from the last one. After an error, every
// result counts as changed.
func (p *sessionPartition) note(answer *protocol.FetchedPartition) bool {
	news := answer.Records != nil || answer.ErrorCode != 0 || answer.DivergingEnd != -1 || answer.ReadFrom != nil ||
		answer.HighWatermark != p.mark || answer.LogStart != p.logStart
	p.mark, p.logStart = answer.HighWatermark, answer.LogStart
	if answer.ErrorCode != 0 {
		p.mark, p.logStart = -1, -1
	}
	return news
}
