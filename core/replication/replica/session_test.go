package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// leaderSession is a simplified version of core/kafka/api's fetch session.
type leaderSession struct {
	c     *cluster
	from  [2]int32 // follower and leader
	id    int32
	epoch int32

	mu    sync.Mutex // held for a request
	m     *Manager   // the process that began the session
	list  *Watchlist
	parts map[partitionKey]*sessionPart
}

type sessionPart struct {
	FetchPart
	watched *Watched
	told    [2]int64 // high watermark and start
}

// sessionOf returns the session of a request, a new one if it begins one or has none;
// nil if it is not known. whole reports whether the response has to name everything.
func (p peersOf) sessionOf(to *node, req *kmsg.FetchRequest) (s *leaderSession, whole bool) {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	if req.SessionEpoch > 0 {
		s = p.c.sessions[req.SessionID]
		if s == nil || s.m != to.m || s.from != [2]int32{p.id, to.id} || s.epoch != req.SessionEpoch {
			return nil, false
		}
		s.epoch++
		return s, false
	}
	s = &leaderSession{
		c: p.c, from: [2]int32{p.id, to.id}, epoch: 1,
		m: to.m, list: NewWatchlist(), parts: map[partitionKey]*sessionPart{},
	}
	if req.SessionEpoch == 0 {
		delete(p.c.sessions, req.SessionID)
		p.c.lastSession++
		s.id = p.c.lastSession
		p.c.sessions[s.id] = s
	}
	return s, true
}

// forgetSessions evicts all fetch sessions.
func (c *cluster) forgetSessions() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sessions = map[int32]*leaderSession{}
}

// named counts how often partitions are named, in fetches and in their responses.
func (s *leaderSession) named(key partitionKey) {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	if s.c.names[s.id] == nil {
		s.c.names[s.id] = map[partitionKey]int{}
	}
	s.c.names[s.id][key]++
}

// mentions returns what every session has counted so far.
func (c *cluster) mentions() map[int32]map[partitionKey]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make(map[int32]map[partitionKey]int, len(c.names))
	for id, of := range c.names {
		all[id] = maps.Clone(of)
	}
	return all
}

// update applies a request to the session, and returns the partitions that it names.
func (s *leaderSession) update(req *kmsg.FetchRequest) (named []*sessionPart) {
	for _, t := range req.Topics {
		for _, part := range t.Partitions {
			key := partitionKey{t.TopicID, part.Partition}
			if s.parts[key] == nil {
				s.parts[key] = &sessionPart{told: [2]int64{-1, -1}}
				s.parts[key].watched = s.list.Add(s.parts[key])
			}
			s.parts[key].FetchPart = partOf(req, t.TopicID, &part)
			s.parts[key].told[0] = min(s.parts[key].told[0], s.parts[key].KnownMark)
			s.parts[key].watched.Touch()
			s.named(key)
			named = append(named, s.parts[key])
		}
	}
	for _, t := range req.ForgottenTopics {
		for _, partition := range t.Partitions {
			key := partitionKey{t.TopicID, partition}
			if p := s.parts[key]; p != nil {
				p.watched.Remove()
			}
			delete(s.parts, key)
			s.named(key)
		}
	}
	return named
}

// serve answers a request. An incremental response omits unchanged partitions.
func (s *leaderSession) serve(ctx context.Context, m *Manager, req *kmsg.FetchRequest, whole bool) *kmsg.FetchResponse {
	s.mu.Lock()
	defer s.mu.Unlock()
	plan := FetchPlan{
		MinBytes: int(req.MinBytes), MaxBytes: int(req.MaxBytes), Replica: true, ReplicaID: req.ReplicaState.ID,
		MaxWait: time.Duration(req.MaxWaitMillis) * time.Millisecond,
	}
	read := s.update(req)
	if whole {
		for _, p := range read {
			plan.Parts = append(plan.Parts, p.FetchPart)
		}
	} else {
		read, plan.Watchlist = nil, s.list
		plan.More = func() (parts []FetchPart, failed bool) {
			for _, w := range s.list.Take() {
				p := w.Tag.(*sessionPart)
				part := p.FetchPart
				part.Watched, part.KnownMark = w, max(part.KnownMark, p.told[0])
				read, parts = append(read, p), append(parts, part)
			}
			return parts, false
		}
		plan.Parts, _ = plan.More()
		defer s.list.Finish()
	}
	resp := kmsg.NewPtrFetchResponse()
	resp.SessionID = s.id
	for i, result := range m.Fetch(ctx, plan) {
		p, part := read[i], answerOf(read[i].Partition, result)
		s.c.reads.Add(1)
		now := [2]int64{part.HighWatermark, part.LogStartOffset}
		if whole || p.told != now || part.ErrorCode != 0 || len(part.RecordBatches) > 0 || part.DivergingEpoch.EndOffset >= 0 {
			resp.Topics = append(resp.Topics, kmsg.FetchResponseTopic{TopicID: p.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{part}})
			s.named(partitionKey{p.TopicID, p.Partition})
		}
		p.told = now
	}
	return resp
}

func TestIdlePartitionsAreNotNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 2, func(cfg *Config) { cfg.FetchMaxWait = 20 * time.Millisecond })
		const idle = 30
		for i := range byte(idle) {
			c.topic(fmt.Sprintf("idle-%d", i), 10+i, []int32{1, 2})
		}
		topic := c.topic("orders", 1, []int32{1, 2})
		c.mustProduce(c.on(1, topic), AcksAll, "a")
		c.awaitMark(2, topic, 1)
		before := c.mentions()
		const records = 20
		for i := range records {
			a := c.mustProduce(c.on(1, topic), AcksAll, fmt.Sprint(i))
			c.awaitMark(2, topic, a.End)
		}
		// Idle partitions may be named a few times at startup, by an abandoned fetch or after a pause, but not
		// once per record.
		carried, begun := 0, 0
		for id, of := range c.mentions() {
			if before[id] == nil {
				begun++
			}
			for key, n := range of {
				switch {
				case key.topic == topic:
					carried += n - before[id][key]
				case n-before[id][key] > records/4:
					t.Errorf("session %d: %d records of another partition, and %v is named %d times", id, records, key, n-before[id][key])
				}
			}
		}
		if carried < records {
			t.Errorf("%d records were replicated one by one, and their partition is named %d times", records, carried)
		}
		if begun > records/4 {
			t.Errorf("%d sessions were started for %d records", begun, records)
		}
	})
}

func TestEvictedSessionIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 2, nil)
		topic := c.topic("orders", 1, []int32{1, 2})
		for i := range 5 {
			c.forgetSessions()
			a := c.mustProduce(c.on(1, topic), AcksAll, fmt.Sprint(i))
			c.awaitMark(2, topic, a.End)
		}
	})
}

func TestSession(t *testing.T) {
	m, p, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: []int32{1, 2}})
	imgs.replay(t, metadata.PartitionChangeRecord{TopicID: p.key.topic, Leader: new(int32(2))})
	m.OnImage(nil, imgs.Current())
	at := func(offset, safe, known int64) map[*followerRole]position {
		return map[*followerRole]position{&p.inSync.follower: {leader: 2, epoch: 1, offset: offset, safe: safe, known: known}}
	}
	again := &newInSyncReplicas(&localReplica{key: p.key, topic: p.topic}).follower
	ok := func(id int32) *kmsg.FetchResponse { return &kmsg.FetchResponse{SessionID: id} }
	tests := []struct {
		name                   string
		do                     func(*session)
		positions              map[*followerRole]position
		id, epoch              int32
		partitions, forgetting int
	}{
		{name: "the first request lists every partition", positions: at(1, 1, 1), partitions: 1},
		{name: "unchanged partitions are omitted", do: func(s *session) { s.answered(ok(7)) }, positions: at(1, 1, 1), id: 7, epoch: 1},
		{name: "a new high watermark is not sent", do: func(s *session) { s.answered(ok(7)) }, positions: at(1, 1, 2), id: 7, epoch: 2},
		{name: "a new durable end is sent", do: func(s *session) { s.answered(ok(7)) }, positions: at(1, 0, 2), id: 7, epoch: 3, partitions: 1},
		{name: "a new log end is sent", do: func(s *session) { s.answered(ok(7)) }, positions: at(2, 0, 2), id: 7, epoch: 4, partitions: 1},
		{name: "a paused partition is forgotten", do: func(s *session) { s.answered(ok(7)) }, id: 7, epoch: 5, forgetting: 1},
		{name: "a paused partition is forgotten only once", do: func(s *session) { s.answered(ok(7)) }, id: 7, epoch: 6},
		{name: "a resumed partition is added again", do: func(s *session) { s.answered(ok(7)) }, positions: at(2, 0, 2), id: 7, epoch: 7, partitions: 1},
		{name: "a recreated replica is named, not forgotten", do: func(s *session) { s.answered(ok(7)) }, positions: map[*followerRole]position{again: {leader: 2}}, id: 7, epoch: 8, partitions: 1},
		{name: "a failure forces a full request", do: (*session).lost, positions: at(2, 0, 2), id: 7, partitions: 1},
		{name: "the epoch wraps around", do: func(s *session) { s.answered(ok(8)); s.epoch = math.MaxInt32; s.answered(ok(8)) }, positions: at(2, 0, 2), id: 8, epoch: 1},
		{name: "the leader grants no session", do: func(s *session) { s.answered(ok(0)) }, positions: at(2, 0, 2), partitions: 1},
	}
	s := new(newSession())
	for _, tt := range tests {
		if tt.do != nil {
			tt.do(s)
		}
		req := kmsg.NewPtrFetchRequest()
		for p := range s.positions {
			if _, ok := tt.positions[p]; !ok {
				s.drop(p)
			}
		}
		for p, pos := range tt.positions {
			s.set(p, pos)
		}
		s.fill(req, 0, 1)
		if req.SessionID != tt.id || req.SessionEpoch != tt.epoch || len(req.Topics) != tt.partitions || len(req.ForgottenTopics) != tt.forgetting {
			t.Errorf("%s: session %d epoch %d, %d partitions, %d forgotten; want %d, %d, %d, %d", tt.name,
				req.SessionID, req.SessionEpoch, len(req.Topics), len(req.ForgottenTopics), tt.id, tt.epoch, tt.partitions, tt.forgetting)
		}
	}
	over := protocol.Errorf(protocol.FetchSessionIDNotFound, "no such session")
	if s.sessionOver(over) {
		t.Error("a full request with a session error is retried without backoff")
	}
	s.answered(ok(9))
	if !s.sessionOver(over) || s.sessionOver(errors.New("connection reset")) {
		t.Error("an evicted session is not distinguished from a failed fetch")
	}
}
