package health

import (
	"testing"

	"github.com/quorate/quorate/core/view/causes"
)

func TestAStoppedLogIsTheFirstCause(t *testing.T) {
	got := withStoppedLogs([]causes.Cause{{Kind: causes.Down}, {Kind: causes.Stuck}}, []Finding{{Rule: "logs-agree", State: Failed, Problems: []string{"stopped"}}})
	if len(got) != 2 || got[0].Text != "stopped" || got[1].Kind != causes.Down {
		t.Errorf("got %+v, want the stopped log and the node that is down", got)
	}
}
