//go:build integration

package service

import (
	"bytes"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/test/lab"
)

func TestUnit(t *testing.T) {
	need(t, "systemd-analyze", "the systemd unit")
	unit, err := os.ReadFile("../../configs/package/quorate.service")
	must(t, err)
	path := filepath.Join(t.TempDir(), "quorate.service")
	must(t, os.WriteFile(path, bytes.ReplaceAll(unit, []byte("/usr/libexec/quorate/quorate"), []byte(binary)), 0o644))
	if out := run(t, "systemd-analyze", "verify", "--man=no", path); strings.Contains(out, path) {
		t.Errorf("systemd-analyze: %s", out)
	}
}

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
func TestMetricsLint(t *testing.T) {
	for _, backend := range []string{"solo", "etcd-raft", "hashicorp-raft"} {
		t.Run(backend, func(t *testing.T) {
			c := newCluster(t, lab.Options{Backend: backend, Nodes: 1})
			must(t, c.Start(within(t, 20*time.Second)))
			must(t, createTopic(t, c, "orders"))
			_, page := get(t.Context(), c.Node(1), "/metrics")
			problems, err := promlint.New(strings.NewReader(page)).Lint()
			must(t, err)
			for _, p := range problems {
				t.Errorf("%s: %s", p.Metric, p.Text)
			}
		})
	}
}

// manifest holds the parts of the Kubernetes objects that the test reads.
type manifest struct {
	Kind string
	Data map[string]string
	Spec struct {
		Template struct {
			Spec struct {
				Containers []struct {
					Command   []string
					Env       []struct{ Name, Value string }
					Liveness  probe `yaml:"livenessProbe"`
					Readiness probe `yaml:"readinessProbe"`
				}
			}
		}
	}
}

type probe struct {
	HTTPGet struct{ Path string } `yaml:"httpGet"`
}

// Each pod of the Kubernetes example has valid settings, and its probes are answered.
func TestKubernetes(t *testing.T) {
	file, err := os.Open("../../docs/operations/kubernetes.yaml")
	must(t, err)
	defer file.Close()
	objects := map[string]manifest{}
	for in := yaml.NewDecoder(file); ; {
		var m manifest
		if err := in.Decode(&m); err != nil {
			break // end of the input; invalid YAML shows up as missing objects
		}
		objects[m.Kind] = m
	}
	settings := filepath.Join(t.TempDir(), "quorate.yaml")
	must(t, os.WriteFile(settings, []byte(objects["ConfigMap"].Data["quorate.yaml"]), 0o644))
	containers := objects["StatefulSet"].Spec.Template.Spec.Containers
	if len(containers) != 1 {
		t.Fatalf("%d containers in %v", len(containers), objects)
	}
	pod := containers[0]
	start := strings.NewReplacer("exec /usr/libexec/quorate/quorate serve --config", "exec "+binary+" config validate", "/etc/quorate/quorate.yaml", settings).Replace(pod.Command[2])
	for _, name := range []string{"quorate-0", "quorate-1", "quorate-2"} {
		cmd := exec.CommandContext(t.Context(), pod.Command[0], pod.Command[1], start)
		cmd.Env = []string{"POD_NAME=" + name}
		for _, v := range pod.Env {
			if v.Value != "" {
				cmd.Env = append(cmd.Env, v.Name+"="+strings.ReplaceAll(v.Value, "$(POD_NAME)", name))
			}
		}
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "is valid: node") {
			t.Errorf("%s: %v: %s", name, err, out)
		}
	}
	c := newCluster(t, lab.Options{Backend: "solo", Nodes: 1})
	must(t, c.Start(within(t, 20*time.Second)))
	for _, path := range []string{pod.Liveness.HTTPGet.Path, pod.Readiness.HTTPGet.Path} {
		if status, text := get(t.Context(), c.Node(1), path); path == "" || status != http.StatusOK {
			t.Errorf("probe %q: %d %s", path, status, text)
		}
	}
}
