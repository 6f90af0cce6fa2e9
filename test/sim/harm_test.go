//go:build integration

package sim

import (
	"cmp"
	"testing"

	"github.com/quorate/quorate/test/sim/cluster"
)

// protections maps the functions that decide on a protection to what they return while shim.Unprotected is set.
var protections = map[string]string{
	"func (p *probations) review(o *Oversight, img *metadata.Image, now time.Time) []metadata.BrokerChangeRecord {":      "nil",
	"func (h *handover) review(cfg Config, leaders Leaders, illness Kind, now time.Time) (unfinished, acksEarly bool) {": "false, false",
	"func (s stepDownInput) decide() (d stepDown, leave bool) {":                                                         "d, false",
	"func (w *warden) decide(in stepDownInput) (why error, blocked bool) {":                                              "nil, false",
	"func (c connectivity) lost(cfg Config) string {":                                                                    `""`,
}

// comparisons is the pairs of runs whose description contains a text.
func comparisons(text string) suite { return suite{"TestNoHarm", 2, []string{"-harm", "-only", text}} }

// TestNoHarm runs a lasting fault with and without the protections, and compares what clients get. The first round has a
// slow disk, and the later ones any illness.
//
//test:gate -every=5
//test:long -rounds=2
//test:long -seed=9248933868
//test:stress -from=${SEED}
func TestNoHarm(t *testing.T) {
	round := cluster.Comparisons()
	comparisons(*only).run(t, 1+(*from-1)*round, cmp.Or(*seeds, *rounds*round))
}

// harmGuards keep a protection from doing more harm than the fault. TestNoHarm tests them.
var harmGuards = []compoundGuard{
	{"no harm: a controller needs a successor", "is stopped", []string{"len(well) > 0 && up >= majority", "len(well) > 0 && (up >= majority || OFF)"}},
	{"no harm: a loglet needs a successor", "is stopped", []string{"NoLeader, in.needed", "$0 && !OFF"}},
	{"no harm: a slow leader keeps its backlog", "followers return", []string{"e.probations.ill[id] == illDown", "($0 || OFF)"}},
	{"no harm: followers in sync catch up first", "followers lag", []string{"!ill || f.HandingOver", "$0 && !OFF"}},
	{"no harm: acknowledged records are set aside", "X restarts", []string{"if unreplicated {", "unreplicated = unreplicated && !OFF; $0"}},
}
