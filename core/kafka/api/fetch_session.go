package api

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

// fetchSession holds the partitions that one reader is fetching. fetchSessions.mu guards it, except that
// a request may use it without the lock while busy is set.
type fetchSession struct {
	id        int32 // 0: not stored yet
	epoch     int32 // expected in the next request
	owner     fetchReader
	byTopicID bool
	badName   bool // a request contained an invalid topic name
	busy      bool // a request is in progress
	used      time.Time
	byKey     map[fetchKey]*sessionPartition
	turns     uint64 // the last turn that a partition was given
	watchlist *replica.Watchlist
	terms     fetchTerms // of the last request
}

// fetchTerms holds what the results of all partitions depend on, apart from their own state.
type fetchTerms struct {
	version   int16
	isolation replica.Isolation
	follower  replica.Follower
	nearby    string // broker ids
	host      string
	acls      *acl.Set
	lost      bool // this broker has lost the cluster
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
	mark, logStart int64  // last sent to the reader; -1: none, or an error
	sent           int64  // where an early fetch continues, or 0
	turn           uint64 // read order; partitions that returned records move to the end
	watched        *replica.Watched
}

// newFetchSession returns the session that a full fetch begins.
func newFetchSession(owner fetchReader, req *protocol.FetchRequest) *fetchSession {
	s := &fetchSession{owner: owner, byTopicID: usesTopicIDs(req.Version), byKey: map[fetchKey]*sessionPartition{}, watchlist: replica.NewWatchlist()}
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
				known.watched, s.byKey[key] = s.watchlist.Add(known), known
				s.moveToEnd(known)
			}
			if s.owner.kind == Cluster {
				// A follower discards a response if its leader epoch has changed meanwhile, and it cannot
				// apply a log start above its high watermark. Whatever it still lacks is sent again.
				known.mark, known.logStart = min(known.mark, p.KnownMark), min(known.logStart, p.LogStart)
			}
			known.ask = p
			known.watched.Touch()
		}
	}
	for _, t := range req.Forgotten {
		for _, partition := range t.Partitions {
			key := fetchKey{t.Name, t.ID, partition}
			if known := s.byKey[key]; known != nil {
				known.watched.Remove()
				delete(s.byKey, key)
			}
		}
	}
}

func (s *fetchSession) moveToEnd(p *sessionPartition) {
	s.turns++
	p.turn = s.turns
}

// touchAll makes take return every partition.
func (s *fetchSession) touchAll() {
	for _, p := range s.byKey {
		p.watched.Touch()
	}
}

// close stops watching the partitions.
func (s *fetchSession) close() {
	for _, p := range s.byKey {
		p.watched.Remove()
	}
}

// take returns the partitions that the current request has yet to read, in order. Idle partitions are omitted.
func (s *fetchSession) take() []protocol.FetchTopic {
	var parts []*sessionPartition
	for _, w := range s.watchlist.Take() {
		p, _ := w.Tag.(*sessionPartition)
		parts = append(parts, p)
	}
	slices.SortFunc(parts, func(a, b *sessionPartition) int { return cmp.Compare(a.turn, b.turn) })
	var topics []protocol.FetchTopic
	for _, p := range parts {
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
	topics := resp.Topics[:0]
	for _, t := range resp.Topics {
		changed := t.Partitions[:0]
		for _, p := range t.Partitions {
			known := s.byKey[fetchKey{t.Name, t.ID, p.Partition}]
			if known == nil || known.note(&p) || whole {
				changed = append(changed, p)
			}
			if known != nil && p.Records != nil {
				s.moveToEnd(known)
			}
			if known != nil && p.ErrorCode != 0 {
				known.watched.Touch() // the error may have replaced an idle result
			}
		}
		t.Partitions = changed
		if len(changed) > 0 || whole {
			topics = append(topics, t)
		}
	}
	resp.Topics = topics
	s.watchlist.Finish()
}

// note records a result and reports whether it differs from the last one. After an error, every
// result counts as changed.
func (p *sessionPartition) note(answer *protocol.FetchedPartition) bool {
	news := answer.Records != nil || answer.ErrorCode != 0 || answer.DivergingEnd != -1 || answer.ReadFrom != nil ||
		answer.HighWatermark != p.mark || answer.LogStart != p.logStart
	p.mark, p.logStart = answer.HighWatermark, answer.LogStart
	if records, ok := answer.Records.(interface{ End() int64 }); ok {
		p.sent = records.End()
	}
	if answer.ErrorCode != 0 {
		p.mark, p.logStart = -1, -1
	}
	return news
}
