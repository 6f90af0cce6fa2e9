//go:build integration

package service

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

//test:dist
func TestUnit(t *testing.T) {
	need(t, "systemd-analyze", "the systemd unit")
	unit, err := os.ReadFile("../../configs/package/quorate.service")
	must.NoError(t, err)
	path := filepath.Join(t.TempDir(), "quorate.service")
	must.NoError(t, os.WriteFile(path, bytes.ReplaceAll(unit, []byte("/usr/libexec/quorate/quorate"), []byte(binary)), 0o644))
	if out := run(t, "systemd-analyze", "verify", "--man=no", path); strings.Contains(out, path) {
		t.Errorf("systemd-analyze: %s", out)
	}
	if !bytes.Contains(unit, []byte("\nOOMPolicy=continue\n")) {
		t.Error("systemd would stop the whole node when the kernel kills only a plugin")
	}
}

//test:dist
func TestAlertRules(t *testing.T) {
	need(t, "promtool", "the alert rules")
	run(t, "promtool", "check", "rules", "../../docs/operations/alerts.yaml")
	run(t, "promtool", "test", "rules", "../../docs/operations/alerts_test.yaml")
}

// need skips a test if a program is missing.
func need(t *testing.T, program, what string) {
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("SKIPPED, and so not tested: %s (missing %s)", what, program)
	}
}

// A real node's metrics page, including its plugin's metrics, passes the Prometheus linter.
//
//test:dist
func TestMetricsLint(t *testing.T) {
	for _, backend := range []string{"solo", "etcd-raft", "hashicorp-raft"} {
		t.Run(backend, func(t *testing.T) {
			c := newCluster(t, lab.Options{Backend: backend, Nodes: 1})
			must.NoError(t, c.Start(within(t, 20*time.Second)))
			must.NoError(t, createTopic(t, c, "orders"))
			_, page := get(t.Context(), c.Node(1), "/metrics")
			problems, err := promlint.New(strings.NewReader(page)).Lint()
			must.NoError(t, err)
			for _, p := range problems {
				t.Errorf("%s: %s", p.Metric, p.Text)
			}
		})
	}
}
