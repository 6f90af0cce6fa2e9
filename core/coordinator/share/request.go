package share

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
)

// Request is what ShareAcknowledge and ShareFetch have in common.
type Request struct {
	Group, Member string
	Epoch         int32  // of the session: 0 opens it, -1 closes it
	Connection    uint64 // identifies the client's connection
	Partitions    []Part
	MayRenew      bool
	// Allow returns nil if the client may read a topic now.
	Allow func(metadata.UUID) error
}

// Part is one partition of a request.
type Part struct {
	statestore.Key
	Acknowledgements []Acknowledgement
}

// Result is the answer for one partition. The caller releases Records.
type Result struct {
	statestore.Key
	Err, AckErr error
	Acquired    []protocol.AcquiredRecords
	Records     []protocol.Records
}

// results collects the answers of a request, one for each partition.
type results struct {
	list  []Result
	index map[statestore.Key]int
	acked []change // they have to be stored before the request is answered
}

// of returns a partition's result, which is valid until the next call.
func (rs *results) of(key statestore.Key) *Result {
	i, found := rs.index[key]
	if !found {
		if rs.index == nil {
			rs.index = map[statestore.Key]int{}
		}
		i, rs.list = len(rs.list), append(rs.list, Result{Key: key})
		rs.index[key] = i
	}
	return &rs.list[i]
}

func (r *Request) check() error {
	switch {
	case r.Group == "" || r.Member == "" || len(r.Group) > maxGroupID || len(r.Member) > maxMemberID:
		return protocol.Errorf(protocol.InvalidRequest, "the request needs a group id of at most %d bytes, and a member id of at most %d", maxGroupID, maxMemberID)
	case r.Epoch < closeEpoch:
		return protocol.Errorf(protocol.InvalidShareSessionEpoch, "%d is not the epoch of a share session", r.Epoch)
	case r.Epoch == openEpoch && slices.ContainsFunc(r.Partitions, func(p Part) bool { return len(p.Acknowledgements) > 0 }):
		return protocol.Errorf(protocol.InvalidRequest, "the request that opens a share session cannot acknowledge records")
	}
	return nil
}

// The longest ids that a coordinator accepts.
const (
	maxGroupID  = 1<<15 - 1
	maxMemberID = 255
)

// Acknowledge answers a ShareAcknowledge request once its changes are stored. ctx must end when the client's connection
// does, which ends the session. An error refuses the whole request.
func (m *Manager) Acknowledge(ctx context.Context, r Request) ([]Result, error) {
	if r.Epoch == openEpoch {
		return nil, protocol.Errorf(protocol.InvalidShareSessionEpoch, "only ShareFetch can open a share session")
	}
	if err := r.check(); err != nil {
		return nil, err
	}
	ctx, s, end, err := m.begin(ctx, &r)
	if err != nil {
		return nil, err
	}
	defer end()
	rs := s.acknowledge(&r)
	s.group.flush()
	s.awaitAcknowledged(ctx, rs, time.Now().Add(saveWait))
	return rs.list, nil
}

// acknowledge applies a request's acknowledgements, and gives each of its partitions a result.
func (s *session) acknowledge(r *Request) *results {
	rs, acks := new(results), map[statestore.Key][]Acknowledgement{}
	for _, p := range r.Partitions {
		rs.of(p.Key)
		if len(p.Acknowledgements) > 0 {
			acks[p.Key] = append(acks[p.Key], p.Acknowledgements...)
		}
	}
	for i := range rs.list {
		if result := &rs.list[i]; acks[result.Key] != nil {
			var c change
			if c, result.AckErr = s.acknowledgeIn(result.Key, acks[result.Key], r); result.AckErr == nil {
				rs.acked = append(rs.acked, c)
			}
		}
	}
	return rs
}

func (s *session) acknowledgeIn(key statestore.Key, acks []Acknowledgement, r *Request) (change, error) {
	if err := r.Allow(key.Topic); err != nil {
		return change{}, err
	}
	if err := checkShape(acks, r.MayRenew); err != nil {
		return change{}, err
	}
	g, settings := s.group, s.group.settings()
	g.mu.Lock()
	defer g.mu.Unlock()
	q, err := g.leading(key, false)
	if err != nil {
		return change{}, err
	}
	if q == nil || !q.loaded {
		return change{}, errNotHeld(acks[0].First, acks[len(acks)-1].Last)
	}
	before := q.changes
	if err := q.acknowledge(s.member, acks, settings, time.Now()); err != nil || q.changes == before {
		return change{queue: q}, err
	}
	return change{q, q.changes}, nil
}

func (s *session) awaitAcknowledged(ctx context.Context, rs *results, deadline time.Time) {
	for _, c := range rs.acked {
		rs.of(c.queue.key).AckErr = s.group.await(ctx, c, deadline)
	}
}

func (g *group) flush() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.startWriter()
}
