package compare

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/internal/plugincatalog"
)

func TestTopologies(t *testing.T) {
	const leader, hub = 1, 3
	want := map[string]string{"quorum": "1-3 2-3 3-4 3-5", "constrained": "2-3 3-4 3-5", "chain": "1-3 2-3"}
	for _, s := range scenarios {
		var working []string
		works := s.topology(leader, hub)
		for _, a := range replicaIDs(s.members) {
			for _, b := range replicaIDs(s.members)[a:] {
				if works(a, b) != works(b, a) {
					t.Errorf("%s: the link %d-%d works in one direction only", s.name, a, b)
				}
				if works(a, b) {
					working = append(working, fmt.Sprintf("%d-%d", a, b))
				}
			}
		}
		if got := strings.Join(working, " "); got != want[s.key] {
			t.Errorf("%s: the links %s work, want %s", s.name, got, want[s.key])
		}
	}
}

func TestFollowersTakeTurnsAsHub(t *testing.T) {
	var hubs []uint64
	for round := range 5 {
		hubs = append(hubs, hubOf(5, 2, round))
	}
	if want := []uint64{1, 3, 4, 5, 1}; !slices.Equal(hubs, want) {
		t.Errorf("got the hubs %v, want %v", hubs, want)
	}
}

func TestPlanTrials(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("every scenario is skipped on this system")
	}
	limited := func(members uint32) Contender {
		return Contender{Abilities: &Abilities{Limits: plugincatalog.Limits{Members: members}}}
	}
	r := &run{result: &Result{
		Contenders: []Contender{limited(0), limited(3), {InProcess: true}, limited(5), limited(5)},
		Faults:     []Fault{{Contender: 3}},
	}}
	for range tries {
		r.omit(&trial{scenario: scenarios[0], visit: visit{contender: 4}}, "it does not start")
	}
	var got []string
	for _, trial := range r.planTrials(0) {
		got = append(got, fmt.Sprint(trial.visit.contender, " ", trial.key))
	}
	if want := []string{"0 quorum", "0 constrained", "0 chain", "1 chain", "4 constrained", "4 chain"}; !slices.Equal(got, want) {
		t.Errorf("got the trials %q, want %q", got, want)
	}
	table := printed(t, r.result.PrintTable)
	for _, want := range []string{"it needs 5 members, and the limit is 3", "cannot tell apart replicas in one process", "it does not start"} {
		if !strings.Contains(table, want) {
			t.Errorf("the table lacks the reason %q: %s", want, table)
		}
	}
}
