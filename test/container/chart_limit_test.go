//go:build integration && linux

package container

import (
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// diskLimitIn returns the disk.max.bytes of a config file, or "".
func diskLimitIn(file string) string {
	if found := regexp.MustCompile(`disk\.max\.bytes: "?(\d+)`).FindStringSubmatch(file); found != nil {
		return found[1]
	}
	return ""
}

//test:dist
func TestChartLimitsTheDisk(t *testing.T) {
	need(t, "the chart", "helm")
	t.Parallel()
	for values, want := range map[string]string{
		`{}`:                                  "", // it may be an older installation
		`storage: {limit: false}`:             "",
		`storage: {limit: true}`:              "21474836480",
		`storage: {limit: true, size: 1.5Ti}`: "1649267441664",
		`storage: {limit: true, size: 500M}`:  "500000000",
		`storage: {limit: true, size: "2e9"}`: "2000000000",
		`{storage: {limit: true}, tls: {secret: a}, auth: {secret: b}}`:    "21474836480",
		`{storage: {limit: true}, config: {kafka: {disk.max.bytes: "7"}}}`: "7",
	} {
		manifest, err := template(values)
		must.NoError(t, err)
		if got := diskLimitIn(manifest); got != want {
			t.Errorf("%s: disk.max.bytes is %q, want %q", values, got, want)
		}
	}
	if _, err := template(`storage: {limit: true, size: 20GB}`); err == nil || !strings.Contains(err.Error(), "not a size") {
		t.Errorf("a size of 20GB: got %v", err)
	}
}

//test:dist
func TestHelmLimitsOnlyNewDisks(t *testing.T) {
	m := newAPIServer(t)
	m.run("kubectl config set-context test --namespace new")
	const (
		upgrade, size = "helm upgrade quorate ./chart --no-hooks", "21474836480"
		claim         = `echo '{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data-quorate-0"},
			"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "90Gi"}}}}' | kubectl create -f -`
	)
	for _, step := range []struct{ command, want string }{
		{"helm install quorate ./chart --create-namespace", size},
		{claim + " && " + upgrade, size},
		{upgrade + " --set storage.limit=false", ""}, // as an earlier chart has left it
		{upgrade + " --reset-values", ""},
		{"helm uninstall quorate && helm install quorate ./chart", ""},
		{upgrade + " --set storage.limit=true", size},
	} {
		m.run(step.command)
		if got := diskLimitIn(m.run("kubectl get configmap quorate -o yaml")); got != step.want {
			t.Fatalf("after %s, disk.max.bytes is %q, want %q", step.command, got, step.want)
		}
	}
}
