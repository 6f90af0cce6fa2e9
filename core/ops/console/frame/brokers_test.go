package frame

import (
	"testing"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/health"
)

func TestStateOfABroker(t *testing.T) {
	r := &Request{console: &Console{cfg: Config{Node: 4}}}
	report := health.Report{
		Findings: []health.Finding{{}}, Causes: []diagnosis.Cause{{Kind: diagnosis.Blocked, Node: 1}}, Running: []int32{2}, Unanswered: []int32{3, 5},
	}
	for b, want := range map[adminclient.Broker]string{
		{ID: 1}: "port blocked", {ID: 2, Fenced: true}: "fenced", {ID: 3, Fenced: true}: "down", {ID: 4}: "up", {ID: 5}: "no answer",
	} {
		if got := r.StateOf(b, report).Text; got != want {
			t.Errorf("broker %d is %q, want %q", b.ID, got, want)
		}
	}
	if other, own := r.StateOf(adminclient.Broker{ID: 1}, health.Report{}), r.StateOf(adminclient.Broker{ID: 4}, health.Report{}); other.Text != "not known" || own.Text != "up" {
		t.Errorf("without a report, another broker is %q, and this one %q", other.Text, own.Text)
	}
}
