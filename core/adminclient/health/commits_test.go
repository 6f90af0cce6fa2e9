package health

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/cluster/commithealth"
)

// Node 1 is named as the leader of both logs throughout.
func TestALeaderIsNotEnough(t *testing.T) {
	for name, tt := range map[string]struct {
		states  []commithealth.State // by node
		problem string
	}{
		"a follower is cut off":           {[]commithealth.State{commithealth.Committing, commithealth.NoLeader}, ""},
		"and the leader is older":         {[]commithealth.State{"", commithealth.NoLeader}, ""},
		"the leader waits":                {[]commithealth.State{commithealth.NoCommits, commithealth.Committing}, "commits nothing"},
		"the leader has just given it up": {[]commithealth.State{commithealth.NoLeader, commithealth.NoLeader}, "has no leader"},
	} {
		f := healthy()
		carry(&f, logletstatus.State{Now: "raft"}, 1, logletstatus.Member{InSync: true})
		f.Evidence.Views = map[int32]diagnosis.View{}
		for i, state := range tt.states {
			id := int32(i + 1)
			f.Evidence.Views[id] = diagnosis.View{Broker: id, Logs: commithealth.Logs{Metadata: state, Loglets: map[uint64]commithealth.State{2: state}}}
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
