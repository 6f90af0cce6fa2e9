package cluster

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/output"
	"github.com/quorate/quorate/core/view/health"
)

func TestHealthTableHasAProblemPerLine(t *testing.T) {
	var got strings.Builder
	err := output.Table(&got, []string{"rule", "state", "problems"}, healthRows(health.Report{Findings: []health.Finding{
		{Rule: "min-isr", State: health.OK},
		{Rule: "full-isr", State: health.Failed, Problems: []string{"a", "b", "c", "d", "e"}},
	}}))
	want := `RULE      STATE   PROBLEMS
min-isr   ok
full-isr  failed  a
                  b
                  c
                  and 2 others; -o json lists all
`
	if err != nil || got.String() != want {
		t.Errorf("got %v and\n%swant\n%s", err, &got, want)
	}
}
