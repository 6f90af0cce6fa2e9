package health

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/replication"
	"github.com/quorate/quorate/core/cluster/commitstatus"
)

// Node 1 is named as the leader of both logs throughout.
func TestALeaderIsNotEnough(t *testing.T) {
	for name, tt := range map[string]struct {
		states  []commitstatus.State // by node
		problem string
	}{
		"a follower is cut off":           {[]commitstatus.State{commitstatus.Committing, commitstatus.NoLeader}, ""},
		"and the leader is older":         {[]commitstatus.State{"", commitstatus.NoLeader}, ""},
		"the leader waits":                {[]commitstatus.State{commitstatus.NoCommits, commitstatus.Committing}, "commits nothing"},
		"the leader has just given it up": {[]commitstatus.State{commitstatus.NoLeader, commitstatus.NoLeader}, "has no leader"},
	} {
		f := healthy()
		carry(&f, replication.State{Now: "raft"}, 1, replication.Member{InSync: true})
		f.Evidence.Views = map[int32]diagnosis.View{}
		for i, state := range tt.states {
			id := int32(i + 1)
			f.Evidence.Views[id] = diagnosis.View{Broker: id, Logs: commitstatus.Logs{Metadata: state, Loglets: map[uint64]commitstatus.State{2: state}}}
		}
		for _, found := range Judge(f).Findings {
			if found.Rule != "metadata-leader" && found.Rule != "loglet-leaders" {
				continue
			}
			if (found.State == Failed) != (tt.problem != "") || !strings.Contains(strings.Join(found.Problems, ""), tt.problem) {
				t.Errorf("%s: got %+v, want %q", name, found, tt.problem)
			}
		}
	}
}
