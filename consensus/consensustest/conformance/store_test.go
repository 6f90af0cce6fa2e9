package conformance

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
)

// What does not apply to a store is never counted as passed, and other backends do not see the cases for stores.
func TestCasesOfAStore(t *testing.T) {
	o := Options{Level: 3}
	if slices.ContainsFunc(SelectedFor(o, consensus.Description{}), func(c Case) bool { return c.Store }) {
		t.Error("a backend without a store gets the cases for one")
	}
	d := consensus.Description{Capabilities: []consensus.Capability{consensus.CapExternalStore}, Limits: consensus.Limits{MaxMembers: 3}}
	report := NewReport(InProcess{}, o, d)
	for _, c := range SelectedFor(o, d) {
		report.Add(Result{Case: c, Skipped: c.inapplicable(d)})
		if (c.Gate || c.Faults || c.Number == attackNumber) && c.inapplicable(d) == "" {
			t.Errorf("%s is run on a store", c)
		}
	}
	for _, rule := range report.Rules() {
		if slices.Contains([]string{"S1", "S2", "S3", "D1", "PEER_TLS"}, rule.Rule) && strings.HasPrefix(rule.Verdict(), "ok") {
			t.Errorf("%s: %s", rule.Rule, rule.Verdict())
		}
	}
	c, err := report.Certificate()
	if err != nil || c.Level != 3 || c.Durable() || !strings.Contains(c.Durability, storesDisks) || len(c.NotApplicable) == 0 || len(c.NotRun) > 0 {
		t.Errorf("got the certificate %+v (%v)", c, err)
	}
}

// A report may sum up the cases that the backend's own description rules out, but none that the run has failed to cover.
func TestDoesNotApply(t *testing.T) {
	d := consensus.Description{Capabilities: []consensus.Capability{consensus.CapExternalStore}, Limits: consensus.Limits{MaxMembers: 9}}
	for pattern, want := range map[string]bool{
		"16 damaged": true, "20 from one": true, "21 transfer": true, "26 an upgrade": false, "15 a leader is frozen": false, "09 elections": false,
	} {
		o := Options{Level: 3, Only: pattern}
		c := Selected(o)[0]
		if r := (Result{Case: c, Skipped: skip(InProcess{}, o, c, d)}); r.DoesNotApply() != want {
			t.Errorf("%s, skipped because %q: got %t", c, r.Skipped, !want)
		}
	}
}
