package membership

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
)

func TestMissingVote(t *testing.T) {
	const joining, due, lost = "node 1 is joining", "node 1 is due to become the third voter", "the voter on node 1 has lost its disk"
	self := consensus.Member{ReplicaID: 7, BrokerID: 1, Role: consensus.LearnerMember}
	promoted := consensus.Member{ReplicaID: 7, BrokerID: 1, Role: consensus.Voter}
	for _, tt := range []struct {
		name     string
		standing Standing
		want     string
	}{
		{"a single node", Standing{Settled: true}, ""},
		{"a voter", Standing{Settled: true, Members: append(voters(2, 3), promoted)}, ""},
		{"a demoted voter", Standing{Settled: true, Members: append(voters(2, 3), self)}, ""},
		{"a learner", Standing{Members: append(voters(2, 3), self)}, joining},
		{"a learner that must vote", Standing{Role: Voter, Members: append(voters(2, 3, 4, 5, 6), self)}, joining},
		{"a learner that knows no members yet", Standing{}, joining},
		{"a learner that is replaying the time of its former replica", Standing{Members: voters(1, 2, 3)}, joining},
		{"a learner on purpose", Standing{Role: Observer, Observer: true, Members: append(voters(2, 3), self)}, ""},
		{"an observer beside five voters", Standing{Observer: true, Members: voters(2, 3, 4, 5, 6)}, ""},
		{"an observer beside three voters", Standing{Observer: true, Vacancy: true, Members: voters(2, 3, 4)}, ""},
		{"an observer beside one voter", Standing{Observer: true, Vacancy: true, Members: voters(2)}, ""},
		{"an observer beside two voters", Standing{Observer: true, Vacancy: true, Members: voters(2, 3)}, due},
		{"an observer beside two fixed voters", Standing{Observer: true, Members: voters(2, 3)}, ""},
		{"an observer on purpose", Standing{Role: Observer, Observer: true, Vacancy: true, Members: voters(2, 3)}, ""},
		{"an observer that has been given a replica", Standing{Observer: true, Members: append(voters(2, 3, 4, 5), self)}, joining},
		{"an observer that has just been promoted", Standing{Observer: true, Members: append(voters(2, 3), promoted)}, joining},
		{"a former observer", Standing{Settled: true, Observer: true, Vacancy: true, Members: append(voters(2, 3), self)}, ""},
		{"a fixed member that has lost its disk", Standing{Observer: true, Members: voters(1, 2, 3)}, lost},
		{"the same with the role observer", Standing{Role: Observer, Observer: true, Members: voters(1, 2, 3)}, lost},
	} {
		tt.standing.Self = self
		got := tt.standing.MissingVote()
		if !strings.HasPrefix(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestHasVacancy(t *testing.T) {
	learners := consensus.Description{Capabilities: []consensus.Capability{consensus.CapLearners}}
	small := learners
	small.Limits.MaxMembers = 2
	for _, tt := range []struct {
		name    string
		members []consensus.Member
		backend consensus.Description
		want    bool
	}{
		{"two members", voters(1, 2), learners, true},
		{"five members", voters(1, 2, 3, 4, 5), learners, false},
		{"fixed members", voters(1, 2), consensus.Description{}, false},
		{"the backend's limit", voters(1, 2), small, false},
	} {
		if got := HasVacancy(tt.members, tt.backend); got != tt.want {
			t.Errorf("%s: got %v", tt.name, got)
		}
	}
}
