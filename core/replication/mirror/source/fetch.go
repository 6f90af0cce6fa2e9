package source

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// Want is one partition of a fetch.
type Want struct {
	Partition
	Offset   int64
	MaxBytes int32
}

// Fetched is the answer to a Want.
type Fetched = kmsg.FetchResponseTopicPartition

// Session fetches committed records from one broker, and names only the partitions that have changed (KIP-227). It belongs to
// one goroutine at a time.
type Session struct {
	client    *Client
	broker    int32
	id, epoch int32
	round     uint64
	slowed    bool
	sent      map[Key]*sentWant
	names     map[metadata.UUID]string
}

type sentWant struct {
	Want
	round uint64 // the last fetch that asked for the partition
}

// Session returns a new session with a broker.
func (c *Client) Session(broker int32) *Session {
	return &Session{client: c, broker: broker, sent: map[Key]*sentWant{}, names: map[metadata.UUID]string{}}
}

// Read fetches one partition without a session.
func (c *Client) Read(ctx context.Context, w Want) (*Fetched, error) {
	if err := w.CheckLeader(); err != nil {
		return nil, err
	}
	s := c.Session(w.Leader)
	s.epoch = -1
	all, err := s.Fetch(ctx, []Want{w}, nil, time.Second, w.MaxBytes) // an object store may take that long
	if err != nil {
		return nil, err
	}
	if all[w.Key] == nil {
		return nil, errNoAnswer
	}
	return all[w.Key], nil
}

// Reset restarts the session, so that the next request and its response list every partition.
func (s *Session) Reset() {
	s.epoch = 0
	clear(s.sent)
	clear(s.names)
}

// Idle is a set of partitions that stay in a session, unchanged since an earlier fetch.
type Idle interface {
	Len() int
	Has(Key) bool
}

// Len returns the number of partitions in the session.
func (s *Session) Len() int { return len(s.sent) }

// Fetch waits up to wait for records. The result may omit partitions that have no new records and unchanged offsets.
// Partitions in idle stay in the session, unless it is restarted. idle may be nil only for the first fetch.
func (s *Session) Fetch(ctx context.Context, wants []Want, idle Idle, wait time.Duration, maxBytes int32) (map[Key]*Fetched, error) {
	req := s.request(wants, idle)
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(wait.Milliseconds()), 1, maxBytes
	resp, err := ask[*kmsg.FetchResponse](ctx, s.client, s.broker, s.versioned(req))
	if err != nil {
		s.Reset()
		return nil, err
	}
	if code := protocol.ErrorCode(resp.ErrorCode); code != protocol.None {
		s.Reset()
		if req.SessionEpoch > 0 { // the source has dropped the session
			return s.Fetch(ctx, wants, idle, wait, maxBytes)
		}
		return nil, ErrorFor(resp.ErrorCode, "Read", "a fetch")
	}
	found := map[Key]*Fetched{}
	for _, t := range resp.Topics {
		if t.Topic == "" {
			t.Topic = s.names[t.TopicID]
		}
		for i, p := range t.Partitions {
			found[Key{t.Topic, p.Partition}] = &t.Partitions[i]
		}
	}
	if s.id, s.epoch = resp.SessionID, s.epoch%math.MaxInt32+1; s.id == 0 {
		s.Reset()
	}
	if resp.ThrottleMillis > 0 && len(found) == 0 {
		return nil, ErrThrottled
	}
	s.slowed = resp.ThrottleMillis > 0
	return found, nil
}

// ErrThrottled is returned when a quota has made the source send an empty answer, which says nothing about the partitions.
// The session stays valid, and the next fetch waits as long as the source has asked.
var ErrThrottled = errors.New("a quota at the source withholds the records")

// Slowed reports whether the last successful fetch exceeded a quota.
func (s *Session) Slowed() bool { return s.slowed }

// fetchByName is a request in the last version that names topics.
type fetchByName struct{ *kmsg.FetchRequest }

func (fetchByName) MaxVersion() int16 { return 12 }

// versioned limits the request to a version with topic names if any topic lacks an id. A broker with an old
// inter.broker.protocol.version has no topic ids, but still offers the versions that need them.
func (s *Session) versioned(req *kmsg.FetchRequest) kmsg.Request {
	if s.names[metadata.UUID{}] != "" {
		return fetchByName{req}
	}
	return req
}

func (s *Session) request(wants []Want, idle Idle) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel, req.SessionID, req.SessionEpoch = readCommitted, s.id, s.epoch
	s.round++
	for i := range wants {
		w := wants[(i+int(s.round%math.MaxInt32))%len(wants)] // rotate, because the first partitions may fill the response
		if known := s.sent[w.Key]; known != nil && known.Want == w {
			known.round = s.round
			continue
		}
		s.sent[w.Key], s.names[w.TopicID] = &sentWant{w, s.round}, w.Topic
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != w.Topic {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: w.Topic, TopicID: w.TopicID})
		}
		t, p := &req.Topics[len(req.Topics)-1], kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = w.Number, w.LeaderEpoch, w.Offset, w.MaxBytes
		t.Partitions = append(t.Partitions, p)
	}
	if idle != nil && len(s.sent) > len(wants)+idle.Len() {
		req.ForgottenTopics = s.forget(idle)
	}
	return req
}

// forget removes the partitions that are neither wanted nor idle from the session, and returns them.
func (s *Session) forget(idle Idle) (topics []kmsg.FetchRequestForgottenTopic) {
	var gone []Partition
	for key, w := range s.sent {
		if w.round != s.round && !idle.Has(key) {
			gone = append(gone, w.Partition)
			delete(s.sent, key)
		}
	}
	for name, some := range byTopic(gone) {
		topics = append(topics, kmsg.FetchRequestForgottenTopic{Topic: name, TopicID: some[0].TopicID, Partitions: numbers(some)})
	}
	return topics
}
