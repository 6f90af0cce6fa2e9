package overview

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/health"
)

func TestEveryRuleHasATitle(t *testing.T) {
	for _, f := range health.Judge(health.Facts{QuorumError: errors.ErrUnsupported}).Findings {
		if titles()[f.Rule] == "" && f.Rule != "reachable" {
			t.Errorf("rule %s has no title", f.Rule)
		}
	}
}

func TestVerdicts(t *testing.T) {
	for _, tc := range []struct {
		rule  string
		state health.State
		whole bool
		want  string
	}{
		{"preferred-leaders", health.Warning, true, "The cluster is healthy"},
		{"full-isr", health.Failed, true, "The cluster is degraded"},
		{"min-isr", health.Failed, true, "Some partitions are unavailable"},
		{"metadata-leader", health.Failed, true, "The cluster has no leader"},
		{"metadata-leader", health.Failed, false, "Your topics are healthy"},
	} {
		report := health.Report{Findings: []health.Finding{{Rule: tc.rule, State: tc.state, Problems: make([]string, 10)}}}
		v := inWords(report, tc.whole)
		if v.Title != tc.want || tc.whole && v.Findings[0].More != 10-shownProblems {
			t.Errorf("%s: got %+v, want %q", tc.rule, v, tc.want)
		}
	}
}

func TestFullDisks(t *testing.T) {
	v := inWords(health.Report{}, true)
	v.warnOfDisks([]broker{{Disk: adminclient.Disk{Total: 100, Free: 11}}, {}})
	if v.Tone != "ok" {
		t.Errorf("with enough space: %+v", v)
	}
	v.warnOfDisks([]broker{{ID: 2, Disk: adminclient.Disk{Total: 100, Free: 5}}})
	if v.Tone != "warn" || v.Findings[0].Problems[0] != "broker 2 has 5 B free" {
		t.Errorf("with a full disk: %+v", v)
	}
}

func TestTheCauseComesFirst(t *testing.T) {
	v := inWords(health.Report{Findings: []health.Finding{
		{Rule: "metadata-voters", State: health.Failed}, {Rule: "preferred-leaders", State: health.Warning}, {Rule: brokersRule, State: health.Failed},
	}}, true)
	v.warnOfDisks([]broker{{Disk: adminclient.Disk{Total: 100}}})
	if len(v.Findings) != 3 || v.Findings[0].Rule != brokersRule || len(v.Warnings) != 1 || v.Warnings[0].List() != "problems?only=preferred-leaders" {
		t.Errorf("got %+v", v)
	}
}

func TestARunningBrokerIsNotCalledDown(t *testing.T) {
	v := inWords(health.Report{
		Causes: []diagnosis.Cause{{Kind: diagnosis.Blocked, Node: 1}}, Running: []int32{2},
		Findings: []health.Finding{{Rule: brokersRule, State: health.Failed}, {Rule: health.NodesRule, State: health.Warning}},
	}, true)
	if len(v.Causes) != 1 || len(v.Findings) != 1 || len(v.Warnings) != 0 || v.Findings[0].Title != "Brokers are fenced" {
		t.Errorf("got %+v", v)
	}
}

func TestUncheckedIsNotCalledHealthy(t *testing.T) {
	const why = "broker 3 did not answer"
	report := health.Report{Findings: []health.Finding{{Rule: "min-isr", State: health.Warning, Problems: []string{"not checked: " + why}, Unchecked: why}}}
	for _, whole := range []bool{true, false} {
		if v := inWords(report, whole); v.Tone != "warn" || len(v.Findings) > 0 || len(v.Unchecked) != 1 {
			t.Errorf("got %+v", v)
		}
	}
}
