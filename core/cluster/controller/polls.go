package controller

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// quietSessions is for how many session timeouts an election waits before it logs why. Nodes that were started together
// have come up by then.
const quietSessions = 4

// electionLane keeps large reports from delaying heartbeats.
const electionLane = "elections"

// HearCopies answers election.ReportCall.
func (c *Controller) HearCopies(_ context.Context, report election.Report) (term uint64, err error) {
	t := c.active.Load()
	if t == nil {
		return 0, errNotController()
	}
	if b, ok := c.images.Current().Broker(report.Broker); !ok || b.Epoch != report.BrokerEpoch {
		return 0, protocol.Errorf(protocol.StaleBrokerEpoch, "broker %d is not registered with epoch %d", report.Broker, report.BrokerEpoch)
	}
	t.polls.hear(report)
	select {
	case t.poke <- struct{}{}:
	default:
	}
	return t.number, nil
}

// ReportCopies implements replica.Elections. It makes one attempt.
func (r Reporter) ReportCopies(ctx context.Context, report election.Report) (term uint64, err error) {
	id, ok := r.leader()
	switch {
	case !ok:
		return 0, errNoLeader
	case id == r.self:
		return r.controller.HearCopies(ctx, report)
	}
	_, err = r.Peers.Call(ctx, id, electionLane, election.ReportCall, report, &term)
	return term, err
}

// polls collects the copies of the partitions without a leader, for one term.
type polls struct {
	session time.Duration

	mu    sync.Mutex
	open  map[pollKey]*poll
	news  bool      // a copy has arrived since due
	next  time.Time // when some poll settles, or is due to be explained; zero if never
	swept *metadata.Image
}

type pollKey struct {
	topic                  metadata.UUID
	partition, leaderEpoch int32
}

type poll struct {
	copies    map[int32]reportedCopy
	seen      []int32   // the replicas that have been live
	since     time.Time // when the last of them appeared
	explained bool
	passed    []int32 // the replicas that could not substitute for the epoch's sidelined leader
}

type reportedCopy struct {
	election.Copy
	brokerEpoch int64 // a restart voids the report, because the disk may have changed
}

func newPolls(session time.Duration) *polls {
	return &polls{session: session, open: map[pollKey]*poll{}}
}

func (s *polls) pollLocked(key pollKey) *poll {
	if s.open[key] == nil {
		s.open[key] = &poll{copies: map[int32]reportedCopy{}}
	}
	return s.open[key]
}

func (s *polls) hear(report election.Report) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range report.Entries {
		s.pollLocked(pollKey{e.Topic, e.Partition, e.LeaderEpoch}).copies[report.Broker] = reportedCopy{e.Copy, report.BrokerEpoch}
		s.news = true
	}
}

// due drops the elections that are over, and reports whether one may turn out differently than at the last call.
func (s *polls) due(img *metadata.Image, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.open) > 0 && (s.news || img != s.swept) {
		s.sweepLocked(img)
	}
	s.swept = img
	if !s.news && (s.next.IsZero() || now.Before(s.next)) {
		return false
	}
	s.news, s.next = false, time.Time{}
	return len(s.open) > 0
}

func (s *polls) sweepLocked(img *metadata.Image) {
	maps.DeleteFunc(s.open, func(key pollKey, _ *poll) bool {
		p := img.Partition(key.topic, key.partition)
		return p == nil || p.LeaderEpoch > key.leaderEpoch
	})
	if len(s.open) == 0 {
		s.open = map[pollKey]*poll{} // a map never shrinks, and a start polls every partition
	}
}

// of returns the state of a partition's election.
func (s *polls) of(d *metadata.Delta, topic metadata.UUID, partition int32, now time.Time) election.Poll {
	p := d.Partition(topic, partition)
	s.mu.Lock()
	defer s.mu.Unlock()
	open := s.pollLocked(pollKey{topic, partition, p.LeaderEpoch})
	out := election.Poll{Partition: p, Copies: map[int32]election.Copy{}}
	for _, id := range p.Replicas {
		b, registered := d.Broker(id)
		if !registered || b.PredatesRestore(d.NextBrokerEpoch()) {
			out.LeftOut = append(out.LeftOut, id)
		}
		if !up(d, id) {
			continue
		}
		out.Live = append(out.Live, id)
		if !slices.Contains(open.seen, id) {
			open.seen, open.since, open.explained = append(open.seen, id), now, false
		}
		if open.copies[id].brokerEpoch == b.Epoch {
			out.Copies[id] = open.copies[id].Copy
		}
	}
	out.Settled = s.reachedLocked(open.since.Add(s.session), now)
	return out
}

// reachedLocked reports whether a time has come. If not, the polls are due then.
func (s *polls) reachedLocked(limit, now time.Time) bool {
	if !now.Before(limit) {
		return true
	}
	if s.next.IsZero() || limit.Before(s.next) {
		s.next = limit
	}
	return false
}

// passOver notes that none of ids could lead in the key's epoch.
func (s *polls) passOver(key pollKey, ids []int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pollLocked(key).passed = ids
}

// passedOver reports whether another election among ids would end like the last.
func (s *polls) passedOver(key pollKey, ids []int32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.open[key] != nil && len(without(ids, s.open[key].passed)) == 0
}

// explain reports whether it is time to log the reason for a poll's wait. It does so once.
func (s *polls) explain(key pollKey, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	open := s.pollLocked(key)
	if open.explained || !s.reachedLocked(open.since.Add(quietSessions*s.session), now) {
		return false
	}
	open.explained = true
	return true
}
