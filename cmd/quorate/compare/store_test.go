package compare

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab/netdelay"
)

func TestAStoreWinsNothingByItsUnmeasuredCost(t *testing.T) {
	r := simulated(1, 20, func(string) float64 { return 0.1 })
	r.Contenders[0].Abilities, r.Contenders[1].Abilities = &Abilities{}, &Abilities{Capabilities: []string{"external-store"}}
	won := map[string]bool{}
	for _, f := range judge(r) {
		won[f.Key] = f.beats(1, 0)
		if cell := f.remarks(r); usageKey.MatchString(f.Key) != strings.Contains(cell, "two: without its store") {
			t.Errorf("%s: the remarks are %q", f.Key, cell)
		}
	}
	if !won["commit_p50"] || won["cpu_record"] || won["cpu_node"] || won["written"] || won["memory_node"] {
		t.Errorf("it has won %v, want the latency and none of the costs", won)
	}
	if remarks := strings.Join(r.notes(), "\n"); !strings.Contains(remarks, "leave out the store's own") {
		t.Errorf("the notes are:\n%s", remarks)
	}
	if checkDistance(Config{Distance: netdelay.Layout{RTT: time.Millisecond}}, r.Contenders) == nil {
		t.Error("a distance is accepted, although it spares the store")
	}
}
