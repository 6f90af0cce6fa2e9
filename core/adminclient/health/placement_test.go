package health

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
)

// wantFinding checks a rule's state, and that each of its problems contains the respective text.
func wantFinding(t *testing.T, f Facts, rule string, state State, texts ...string) {
	t.Helper()
	for _, found := range Judge(f).Findings {
		if found.Rule != rule {
			continue
		}
		if found.State != state || len(found.Problems) != len(texts) {
			t.Fatalf("got %s with %q, want %s with %q", found.State, found.Problems, state, texts)
		}
		for i, text := range texts {
			if !strings.Contains(found.Problems[i], text) {
				t.Errorf("got %q, want %q", found.Problems[i], text)
			}
		}
		return
	}
	t.Fatalf("there is no rule %s", rule)
}

func TestTopicsCreatable(t *testing.T) {
	const offsets = "__consumer_offsets"
	for name, tt := range map[string]struct {
		defaults, internal [3]int // by broker; the first is the controller
		cordoned           []int32
		change             func(*Facts)
		state              State
		want               []string
	}{
		"enough brokers":         {defaults: [3]int{3, 3, 3}, internal: [3]int{3, 3, 3}, state: OK},
		"a fenced broker counts": {defaults: [3]int{3, 3, 3}, change: func(f *Facts) { f.Brokers[2].IsFenced = true }, state: OK},
		"a tiebreaker":           {defaults: [3]int{2, 2, 2}, internal: [3]int{2, 2, 2}, cordoned: []int32{3}, state: OK},
		"a drain": {defaults: [3]int{3, 3, 3}, internal: [3]int{3, 3, 3}, cordoned: []int32{3}, state: Failed, want: []string{
			"a topic with the default settings cannot be created: default.replication.factor is 3 on brokers 1,2,3, but only 2 brokers can take replicas, because a drain has cordoned broker 3; run quorate broker drain 3 --undo",
			offsets + " cannot be created: offsets.topic.replication.factor is 3",
		}},
		"only the internal topic":   {defaults: [3]int{2, 2, 2}, internal: [3]int{3, 3, 4}, cordoned: []int32{3}, state: Failed, want: []string{"is 3 on brokers 1,2,", "is 4 on broker 3,"}},
		"too few are registered":    {defaults: [3]int{4, 4, 4}, state: Failed, want: []string{"only 3 brokers can take replicas; add a broker, or lower"}},
		"all are cordoned":          {defaults: [3]int{1, 1, 1}, cordoned: []int32{1, 2, 3}, state: Failed, want: []string{"drain 1,2,3 --undo"}},
		"the controller's default":  {defaults: [3]int{4, 3, 3}, state: Failed, want: []string{"cannot be created: default.replication.factor is 4 on broker 1,"}},
		"another broker's default":  {defaults: [3]int{3, 4, 3}, state: Warning, want: []string{"may fail to be created"}},
		"another broker can create": {defaults: [3]int{3, 3, 3}, internal: [3]int{4, 4, 3}, state: Warning, want: []string{offsets + " may fail"}},
		"it has just been created": {defaults: [3]int{3, 3, 3}, internal: [3]int{4, 4, 4}, state: OK, change: func(f *Facts) {
			f.Topics[offsets] = kadm.TopicDetail{Topic: offsets}
		}},
		"the drain has just been undone": {defaults: [3]int{3, 3, 3}, cordoned: []int32{3}, state: OK, change: func(f *Facts) {
			f.Evidence.Views[2] = diagnosis.View{Broker: 2, Index: 9, Placement: diagnosis.Placement{Default: 3}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := healthy()
			f.Evidence.Views = map[int32]diagnosis.View{}
			for i := range int32(3) {
				p := diagnosis.Placement{Default: tt.defaults[i], Cordoned: tt.cordoned}
				if tt.internal[i] > 0 {
					p.Internal = []diagnosis.Factor{{Topic: offsets, Setting: "offsets.topic.replication.factor", Replicas: tt.internal[i]}}
				}
				f.Evidence.Views[i+1] = diagnosis.View{Broker: i + 1, Leads: i == 0, Placement: p}
			}
			if tt.change != nil {
				tt.change(&f)
			}
			wantFinding(t, f, PlacementRule, tt.state, tt.want...)
		})
	}
}
