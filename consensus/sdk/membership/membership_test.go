package membership

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

func TestCheckChange(t *testing.T) {
	const voter, learner, stranger = 1, 2, 3
	current := []consensus.Member{{ReplicaID: voter, Role: consensus.Voter}, {ReplicaID: learner, Role: consensus.LearnerMember}}
	for _, tt := range []struct {
		name     string
		op       consensus.ChangeOp
		address  string
		validFor []uint64
	}{
		{"add", consensus.AddLearner, "a:1", []uint64{stranger}},
		{"add without an address", consensus.AddLearner, "", nil},
		{"promote", consensus.Promote, "", []uint64{learner}},
		{"demote", consensus.Demote, "", []uint64{voter}},
		{"remove", consensus.Remove, "", []uint64{voter, learner}},
		{"move", consensus.SetAddress, "a:1", []uint64{voter, learner}},
		{"move without an address", consensus.SetAddress, "", nil},
	} {
		for _, id := range []uint64{consensus.NoLeader, voter, learner, stranger} {
			want := consensus.ErrInvalidArgument
			if slices.Contains(tt.validFor, id) {
				want = nil
			}
			err := CheckChange(current, consensus.Change{Op: tt.op, Member: consensus.Member{ReplicaID: id, Address: tt.address}})
			if !errors.Is(err, want) {
				t.Errorf("%s, replica %d: got %v, want %v", tt.name, id, err, want)
			}
		}
	}
}

func TestAwaitTransfer(t *testing.T) {
	for _, tt := range []struct {
		name string
		next consensus.Leadership
		stop bool
		want error
	}{
		{"the target wins", consensus.Leadership{Term: 6, Leader: 2}, false, nil},
		{"another replica wins", consensus.Leadership{Term: 6, Leader: 3}, false, consensus.ErrLeadershipLost},
		{"the election has no winner", consensus.Leadership{Term: 6}, false, consensus.ErrTimeout},
		{"the old leader stays", consensus.Leadership{Term: 5, Leader: 1}, false, consensus.ErrTimeout},
		{"the group stops", consensus.Leadership{Term: 5}, true, consensus.ErrShuttingDown},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var leadership watched.Value[consensus.Leadership]
			stopped := make(chan struct{})
			time.AfterFunc(time.Second, func() {
				leadership.Set(tt.next)
				if tt.stop {
					close(stopped)
				}
			})
			if err := AwaitTransfer(ctx, &leadership, stopped, 5, 2); !errors.Is(err, tt.want) {
				t.Errorf("%s: got %v, want %v", tt.name, err, tt.want)
			}
		})
	}
}
