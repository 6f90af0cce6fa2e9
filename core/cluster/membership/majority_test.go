package membership

import (
	"testing"

	"github.com/quorate/quorate/consensus"
)

// The last replica is a learner.
func TestChangesKeepARunningMajority(t *testing.T) {
	for name, tt := range map[string]struct {
		voters, down uint64
		op           consensus.ChangeOp
		id           uint64
		allowed      bool
	}{
		"remove one of three":            {3, 0, consensus.Remove, 2, true},
		"remove the one that is down":    {3, 3, consensus.Remove, 3, true},
		"remove another":                 {3, 3, consensus.Remove, 2, false},
		"demote another":                 {3, 3, consensus.Demote, 2, false},
		"remove another of four":         {4, 3, consensus.Remove, 2, true},
		"remove a learner":               {3, 3, consensus.Remove, 4, true},
		"promote a replacement":          {3, 3, consensus.Promote, 4, true},
		"promote a second, which is off": {1, 2, consensus.Promote, 2, false},
		"promote a fourth, which is off": {3, 4, consensus.Promote, 4, true},
	} {
		members := []consensus.Member{{ReplicaID: tt.voters + 1, Role: consensus.LearnerMember}}
		for i := range tt.voters {
			members = append(members, consensus.Member{ReplicaID: i + 1, Role: consensus.Voter})
		}
		err := majorityAfter(members, []consensus.Change{{Op: tt.op, Member: consensus.Member{ReplicaID: tt.id}}}, map[uint64]bool{tt.down: true})
		if (err == nil) != tt.allowed {
			t.Errorf("%s: got %v, want allowed %v", name, err, tt.allowed)
		}
	}
}
