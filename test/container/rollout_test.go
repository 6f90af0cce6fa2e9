//go:build integration && linux

package container

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

const secured = "tls: {secret: nodes}\nauth: {secret: admin}\n"

// addSecrets creates the secrets that secured names.
func (p *pods) addSecrets() {
	t := p.t
	c, err := lab.NewCertificates(t.TempDir())
	must.NoError(t, err)
	must.NoError(t, c.Issue("nodes", "*."+podsDomain, serviceHost))
	p.mount("nodes", map[string]string{"ca.crt": read(t, c.CA()), "tls.crt": read(t, c.Cert("nodes")), "tls.key": read(t, c.Key("nodes"))})
	p.mount("admin", map[string]string{"password": "correct horse"})
}

func rendered(t *testing.T, values string, flags ...string) []object {
	t.Helper()
	manifest, err := template(values, flags...)
	must.NoError(t, err)
	return objectsIn(t, manifest)
}

// The chart is only rendered here, as by Argo CD, so it cannot look anything up.
//
//test:dist
func TestHookRefusesHarmfulUpgrades(t *testing.T) {
	p := newPods(t)
	t.Parallel()
	must.NoError(t, p.runHook(rendered(t, secured))) // the first sync may be what creates the secrets
	p.addSecrets()
	const five = secured + "replicas: 5\n"
	for running, upgrades := range map[string]map[string]string{
		five: {
			secured + "replicas: 4":               "",
			secured:                               "from 5 nodes to 3",
			"{replicas: 5, tls: {secret: nodes}}": "would lose auth",
			"{replicas: 5, tls: {secret: nodes}, auth: {secret: admn}}":                  "auth.secret must name",
			five + "config: {kafka: {num.partition: 6}}":                                 "did you mean",
			five + "clusterDomain: cluster.locl":                                         "keep clusterDomain",
			five + "config: {kafka: {wal.dir: /wal}}":                                    "no node could write to /wal",
			five + "config: {cluster: {id: other}}":                                      "keep cluster/id",
			five + "config: {kafka: {log.flush.interval.messages: 9223372036854775807}}": "",
		},
		"replicas: 1": {"replicas: 3": "set founders", secured + "replicas: 1": "has no TLS"},
	} {
		p.mountConfigs(rendered(t, running), false)
		for values, want := range upgrades {
			if err := p.runHook(rendered(t, values)); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%q: got %v, want %q", values, err, want)
			}
		}
	}
}

// No hook runs before an installation on the volumes of an earlier one.
//
//test:dist
func TestNodeKeepsItsSecurity(t *testing.T) {
	p := newPods(t)
	t.Parallel()
	p.addSecrets()
	p.upgrade(secured + "replicas: 1")
	p.delete(0)
	open := rendered(t, "replicas: 1")
	p.set, p.all = ofKind(open, "StatefulSet")[0], nil
	p.mountConfigs(open, false)
	node := p.start(0)
	if code := node.wait(); code != 78 || !strings.Contains(node.log(), "was secured with tls and auth") {
		t.Fatalf("a node without its security exits with %d", code)
	}
	p.network.detach(t, node.address)
	p.upgrade("{replicas: 1, skipChecks: [security]}")
	p.upgrade("replicas: 1")
}

//test:dist
func TestChartWithAnotherUser(t *testing.T) {
	p := newPods(t)
	t.Parallel()
	const values = "replicas: 1\nconfig: {kafka: {quorate.replication: hashicorp-raft}}\n" // for a second plugin
	p.upgrade(values)
	records := roundTrip(t, 1, p.all[0].quorate)
	for _, ids := range []string{"{runAsUser: 2000}", "{runAsUser: 3000, runAsGroup: 3000, fsGroup: 3000}"} {
		p.upgrade(values + "podSecurityContext: " + ids)
		wantRecords(t, p.all[0].quorate, records)
	}
	p.delete(0)
	spec := &p.set.Spec.Template.Spec
	spec.SecurityContext.RunAsUser = 4000
	spec.Containers[0].Args = []string{"consensus", "export", "--config", "/etc/quorate/nodes/$(POD_NAME).yaml", "--file", "/var/lib/quorate/export"}
	if code := p.start(0).wait(); code != 0 {
		t.Errorf("an offline command of a new user exits with %d", code)
	}
}

//test:dist
func TestChartOnOpenShift(t *testing.T) {
	need(t, "the chart", "helm")
	t.Parallel()
	for values, want := range map[string]int{"{}": 0, "openshift: false": 1000, "podSecurityContext: {runAsUser: 7, runAsGroup: 7, fsGroup: 7}": 7} {
		objects := rendered(t, values, "--api-versions", "security.openshift.io/v1")
		for _, kind := range []string{"StatefulSet", "Job"} {
			if got := ofKind(objects, kind)[0].Spec.Template.Spec.SecurityContext; got.RunAsUser != want || got.RunAsGroup != want || got.FSGroup != want {
				t.Errorf("%s: the %s has %+v, want the id %d", values, kind, got, want)
			}
		}
	}
}

//test:dist
func TestNewNodeRestartsNoOther(t *testing.T) {
	need(t, "the chart", "helm")
	t.Parallel()
	pod := func(nodes int, racks, addresses string) string {
		values := fmt.Sprintf("{replicas: %d, zones: {enabled: true, racks: [%s]}, external: {enabled: true, allowUnauthenticated: true, addresses: [%s]}}", nodes, racks, addresses)
		return fmt.Sprint(ofKind(rendered(t, values), "StatefulSet")[0].Spec.Template)
	}
	three := pod(3, "a,b,c", "a,b,c")
	if three != pod(4, "a,b,c,d", "a,b,c,d") {
		t.Error("a fourth node restarts the others")
	}
	if three == pod(3, "a,b,d", "a,b,c") || three == pod(3, "a,b,c", "a,b,d") {
		t.Error("a changed rack or address restarts no pod")
	}
}
