package health

import (
	"testing"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
)

func TestAStoppedLogIsTheFirstCause(t *testing.T) {
	got := withStoppedLogs([]diagnosis.Cause{{Kind: diagnosis.Down}, {Kind: diagnosis.Stuck}}, []Finding{{Rule: "logs-agree", State: Failed, Problems: []string{"stopped"}}})
	if len(got) != 2 || got[0].Text != "stopped" || got[1].Kind != diagnosis.Down {
		t.Errorf("got %+v, want the stopped log and the node that is down", got)
	}
}
