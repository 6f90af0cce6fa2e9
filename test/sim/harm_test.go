//go:build integration

package sim

import (
	"testing"

	"github.com/quorate/quorate/test/sim/cluster"
)

// situations is the runs of TestNoHarm whose description contains a text.
func situations(text string) suite { return suite{"TestNoHarm", 4, []string{"-harm", "-only", text}} }

// TestNoHarm leaves a fault in place in layouts for which no service is promised, and checks what happens to the records.
// The first round has a slow disk, and the later ones the other illnesses.
//
//test:gate -every=5
//test:long -rounds=2
//test:long -seed=590
//test:stress -from=${SEED} -table
func TestNoHarm(t *testing.T) {
	situations(*only).runRounds(t, cluster.Situations(), cluster.SituationRounds())
}

// harmGuards keep a protection from doing more harm than the fault. TestNoHarm tests them.
var harmGuards = []compoundGuard{
	{"no harm: a controller needs a successor", "is stopped", []string{"len(well) > 0 && s.replaceable", "len(well) > 0 && (s.replaceable || OFF)"}},
	{"no harm: a loglet needs a successor", "is stopped", []string{"NoLeader, in.needed", "$0 && !OFF"}},
	{"no harm: a slow leader keeps its backlog", "followers return", []string{"e.probations.ill[id] == illDown", "($0 || OFF)"}},
	{"no harm: followers in sync catch up first", "followers lag", []string{"!ill || f.HandingOver", "$0 && !OFF"}},
	{"no harm: acknowledged records are set aside", "X restarts", []string{"if unreplicated {", "unreplicated = unreplicated && !OFF; $0"}},
}
