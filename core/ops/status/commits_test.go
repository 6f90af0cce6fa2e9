package status

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/quorate/quorate/core/cluster/commithealth"
)

// The alert needs the zeros too: one member that commits outweighs those that know no leader.
func TestEveryLogletHasItsSeries(t *testing.T) {
	reg := prometheus.NewRegistry()
	reg.MustRegister(FailingLogs(func() commithealth.Logs {
		return commithealth.Logs{Loglets: map[uint64]commithealth.State{7: commithealth.Committing, 8: commithealth.NoLeader}}
	}))
	w := httptest.NewRecorder()
	promhttp.HandlerFor(reg, promhttp.HandlerOpts{}).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", "/", nil))
	for _, want := range []string{
		`quorate_loglet_failing{loglet="7",reason="no_leader"} 0`,
		`quorate_loglet_failing{loglet="8",reason="no_leader"} 1`,
		`quorate_loglet_failing{loglet="8",reason="no_commits"} 0`,
		`quorate_failing_logs{log="loglet",reason="no_leader"} 1`,
	} {
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("no %s in:\n%s", want, w.Body)
		}
	}
}
