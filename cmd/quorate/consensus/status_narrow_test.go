package consensus

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/ops/httpserver"
)

// The status has the longest role, built-in backend and state, and large numbers.
func TestNarrowStatusFits100Columns(t *testing.T) {
	s := httpserver.ConsensusStatus{Node: 1001, Backend: "hashicorp-raft", Version: "1.8.0"}
	s.Replica.Role, s.Replica.Term, s.Replica.CommitIndex = "leader-ready", 123456, 1234567
	s.Plugin.State, s.Plugin.StoreProblem = "starting", "why"
	s.Backends = []httpserver.BackendStatus{{Name: "hashicorp-raft", Use: "previous", Role: "leader-ready", Plugin: s.Plugin}}
	var got strings.Builder
	err := printStatus(&got, narrowTable, []httpserver.ConsensusStatus{s}, false)
	want := `NODE  REPLICA  ROLE            TERM      LAG  BACKEND         RESTARTS  STATE
1001  -        leader-ready  123456  1234567  hashicorp-raft         0  starting (store unreachable)

NODE  ALSO RUNS       AS        ROLE          RESTARTS  STATE
1001  hashicorp-raft  previous  leader-ready         0  starting (store unreachable)

node 1001 cannot use its store: why
`
	tables, _, _ := strings.Cut(got.String(), "what to do: ") // a sentence may wrap
	if err != nil || tables != want {
		t.Errorf("got %v and\n%swant\n%s", err, &got, want)
	}
	for line := range strings.SplitSeq(tables, "\n") {
		if len(line) > 100 {
			t.Errorf("a line has %d characters: %s", len(line), line)
		}
	}
}
