package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/protocol"
)

// fakeLeader acts as the leader of a metadata log with these members, and records the requests.
type fakeLeader struct {
	members []consensus.Member
	refuse  int // number of promotion requests to refuse
	demote  int // number of promotions that an operator undoes at once
	asked   []string
}

func (l *fakeLeader) request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	switch req := req.(type) {
	case *kmsg.DescribeQuorumRequest:
		return l.describe(), nil
	case *kmsg.AddRaftVoterRequest:
		id := controller.ReplicaOf(req.VoterID, req.VoterDirectoryID)
		l.asked = append(l.asked, fmt.Sprintf("promote %d at %s:%d", id, req.Listeners[0].Host, req.Listeners[0].Port))
		resp := kmsg.NewPtrAddRaftVoterResponse()
		if l.refuse > 0 {
			l.refuse--
			resp.ErrorCode = int16(protocol.RequestTimedOut)
			return resp, nil
		}
		if l.demote > 0 {
			l.demote--
			return resp, nil
		}
		at := slices.IndexFunc(l.members, func(m consensus.Member) bool { return m.ReplicaID == id })
		l.members[at].Role = consensus.Voter
		return resp, nil
	case *kmsg.RemoveRaftVoterRequest:
		id := controller.ReplicaOf(req.VoterID, req.VoterDirectoryID)
		l.asked = append(l.asked, fmt.Sprintf("remove %d", id))
		l.members = slices.DeleteFunc(l.members, func(m consensus.Member) bool { return m.ReplicaID == id })
		return kmsg.NewPtrRemoveRaftVoterResponse(), nil
	}
	return nil, errors.New("unexpected request")
}

func (l *fakeLeader) describe() *kmsg.DescribeQuorumResponse {
	p := kmsg.NewDescribeQuorumResponseTopicPartition()
	for _, m := range l.members {
		s := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
		s.ReplicaID, s.ReplicaDirectoryID = m.BrokerID, protocol.DirectoryID(m.ReplicaID)
		if m.Role == consensus.Voter {
			p.CurrentVoters = append(p.CurrentVoters, s)
		} else {
			p.Observers = append(p.Observers, s)
		}
	}
	resp := kmsg.NewPtrDescribeQuorumResponse()
	topic := kmsg.NewDescribeQuorumResponseTopic()
	topic.Partitions = append(topic.Partitions, p)
	resp.Topics = append(resp.Topics, topic)
	return resp
}

func voters(ids ...uint64) (out []consensus.Member) {
	for _, id := range ids {
		out = append(out, consensus.Member{ReplicaID: id, BrokerID: int32(id), Role: consensus.Voter})
	}
	return out
}

func TestPromotion(t *testing.T) {
	learner7 := consensus.Member{ReplicaID: 7, BrokerID: 1, Role: consensus.LearnerMember}
	voter7 := learner7
	voter7.Role = consensus.Voter
	tests := []struct {
		name    string
		members []consensus.Member
		refuse  int
		demote  int
		want    []string
	}{
		{name: "is promoted", members: append(voters(2, 3), learner7), want: []string{"promote 7 at node1:7101"}},
		{name: "retries until it is promoted", members: append(voters(2, 3), learner7), refuse: 2, want: []string{"promote 7 at node1:7101", "promote 7 at node1:7101", "promote 7 at node1:7101"}},
		{name: "stays demoted", members: append(voters(2, 3), learner7), demote: 1, want: []string{"promote 7 at node1:7101"}},
		{name: "is a voter already", members: append(voters(2, 3), voter7)},
		{name: "takes the place of its former replica", members: append(voters(1, 2, 3), learner7), want: []string{"promote 7 at node1:7101", "remove 1"}},
		{name: "the sixth stays a learner", members: append(voters(2, 3, 4, 5, 6), learner7)},
		{name: "one of five voters returns as a voter", members: append(voters(1, 2, 3, 4, 5), learner7), want: []string{"promote 7 at node1:7101", "remove 1"}},
		{name: "a learner also removes its former replica", members: append(voters(2, 3, 4, 5, 6), learner7, consensus.Member{ReplicaID: 1, BrokerID: 1, Role: consensus.LearnerMember}), want: []string{"remove 1"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				leader := &fakeLeader{members: slices.Clone(tt.members), refuse: tt.refuse, demote: tt.demote}
				settled, fenced := 0, 3
				l := &Promotion{
					Self:      consensus.Member{ReplicaID: 7, BrokerID: 1, Address: "node1:7101"},
					ClusterID: "test", AskLeader: leader.request,
					Fenced:  func() bool { fenced--; return fenced >= 0 },
					Known:   func() consensus.Membership { return consensus.Membership{Members: leader.members} },
					Settled: func() error { settled++; return nil },
					Log:     slog.New(slog.DiscardHandler),
				}
				if err := l.Run(t.Context()); err != nil {
					t.Fatal(err)
				}
				if !slices.Equal(leader.asked, tt.want) || settled != 1 {
					t.Errorf("asked for %q, settled %d times, want %q, once", leader.asked, settled, tt.want)
				}
			})
		})
	}
}

func TestPromotionEndsOnceTheReplicaKnowsOfIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		self := consensus.Member{ReplicaID: 7, BrokerID: 1, Address: "node1:7101", Role: consensus.LearnerMember}
		leader := &fakeLeader{members: append(voters(2, 3), self)}
		learnsAt, settledAt := time.Now().Add(time.Minute), time.Time{}
		l := &Promotion{
			Self: self, AskLeader: leader.request,
			Fenced: func() bool { return false },
			Known: func() consensus.Membership {
				if time.Now().Before(learnsAt) {
					return consensus.Membership{Members: append(voters(2, 3), self)}
				}
				return consensus.Membership{Members: leader.members}
			},
			Settled: func() error { settledAt = time.Now(); return nil },
			Log:     slog.New(slog.DiscardHandler),
		}
		if err := l.Run(t.Context()); err != nil || settledAt.Before(learnsAt) {
			t.Errorf("got error %v, and settled at %v; want at %v or later", err, settledAt, learnsAt)
		}
	})
}

// A replica that is not a member waits, and must not be considered settled.
func TestPromotionOfANonMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := &fakeLeader{members: voters(2, 3)}
		ctx, stop := context.WithTimeout(t.Context(), 20*learnerPause)
		defer stop()
		l := &Promotion{
			Self: consensus.Member{ReplicaID: 7, BrokerID: 1, Address: "node1:7101"}, AskLeader: leader.request,
			Fenced:  func() bool { return false },
			Settled: func() error { t.Error("Settled was called for a non-member"); return nil },
			Log:     slog.New(slog.DiscardHandler),
		}
		if err := l.Run(ctx); err != nil || len(leader.asked) > 0 {
			t.Errorf("got error %v and requests %q, want neither", err, leader.asked)
		}
	})
}
