package cluster

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/health"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
)

func TestHealthTableHasAProblemPerLine(t *testing.T) {
	var got strings.Builder
	log := &switchstatus.Overview{Observers: []switchstatus.Observer{{Broker: 4}}}
	err := printHealth(&got, health.Report{Log: log, Findings: []health.Finding{
		{Rule: "min-isr", State: health.OK},
		{Rule: "full-isr", State: health.Failed, Problems: []string{"a", "b", "c", "d", "e"}},
	}}, false)
	want := `The cluster is not healthy: some replicas are out of sync.

RULE      STATE   PROBLEMS
min-isr   ok
full-isr  failed  a
                  b
                  c
                  and 2 others; -o json lists all

observers: node 4
`
	if err != nil || got.String() != want {
		t.Errorf("got %v and\n%swant\n%s", err, &got, want)
	}
}

func TestTheCauseComesFirst(t *testing.T) {
	var got strings.Builder
	err := printHealth(&got, health.Report{
		Causes:   []diagnosis.Cause{{Text: "a disk\x1b hangs", Advice: "replace it"}},
		Findings: []health.Finding{{Rule: health.NodesRule, State: health.Failed, Problems: []string{"a disk hangs"}}},
	}, false)
	want := `The cluster is not healthy: a node is half broken.

cause: a disk\x1b hangs
  what to do: replace it

RULE           STATE   PROBLEMS
nodes-working  failed  see above
`
	if err != nil || got.String() != want {
		t.Errorf("got %v and\n%swant\n%s", err, &got, want)
	}
}

func TestBriefHealthHasOnlyTheProblems(t *testing.T) {
	passed := health.Finding{Rule: "min-isr", State: health.OK}
	for name, tt := range map[string]struct {
		other health.Finding
		want  string
	}{
		"healthy": {passed, "The cluster is healthy.\n"},
		"a warning": {
			health.Finding{Rule: "rack-loss", State: health.Warning, Problems: []string{"a"}},
			"The cluster is healthy, with 1 warning.\n\nRULE       STATE    PROBLEMS\nrack-loss  warning  a\n",
		},
		"a failure": {
			health.Finding{Rule: "full-isr", State: health.Failed, Problems: []string{"a"}},
			"The cluster is not healthy: some replicas are out of sync.\n\nRULE      STATE   PROBLEMS\nfull-isr  failed  a\n",
		},
		"a rule that was not checked": {
			health.Finding{Rule: "no-damage", State: health.OK, Unchecked: "a"},
			"No failure was found, but 1 rule could not be checked in full.\n\nRULE       STATE  PROBLEMS\nno-damage  ok     not checked: a\n",
		},
	} {
		var got strings.Builder
		report := health.Report{Healthy: tt.other.State != health.Failed, Findings: []health.Finding{passed, tt.other}}
		if !report.Healthy {
			report.Findings[0].Unchecked = "a broker is down"
		}
		err := printHealth(&got, report, true)
		if err != nil || got.String() != tt.want {
			t.Errorf("%s: got %v and\n%swant\n%s", name, err, &got, tt.want)
		}
	}
}
