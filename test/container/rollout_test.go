//go:build integration && linux

package container

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

const secured = "tls: {secret: nodes}\nauth: {secret: admin}\n"

// addSecrets creates the secrets that secured names.
func (k *kubernetes) addSecrets() {
	certificates, err := lab.NewCertificates(k.t.TempDir())
	must.NoError(k.t, err)
	k.addCertificate(certificates, "nodes", "*."+podsDomain, serviceHost)
	k.run("kubectl create secret generic admin --from-literal 'password=correct horse'")
}

// applyRendered renders one of the chart's templates without asking the cluster, and applies it.
func (k *kubernetes) applyRendered(file, values string) {
	k.t.Helper()
	k.run(withValues("helm template quorate configs/helm/quorate --set image.repository=$REGISTRY/quorate,image.tag=v1.2.3 -s templates/"+file+" >rendered.yaml", values))
	k.run("kubectl apply -f rendered.yaml")
}

const checkPods = " -l app.kubernetes.io/name=quorate-check"

// runHook runs the job that would precede an upgrade. Its error has the job's log.
func (k *kubernetes) runHook(values string) error {
	k.t.Helper()
	k.applyRendered("hook.yaml", values)
	k.await("kubectl get pods -o jsonpath={.items[0].status.phase}" + checkPods + " | grep -E 'Succeeded|Failed'")
	phase, log := k.run("kubectl get pods -o jsonpath={.items[0].status.phase}"+checkPods), k.run("kubectl logs"+checkPods)
	k.run("kubectl delete jobs --all --cascade=orphan && kubectl delete pods" + checkPods)
	if phase == "Failed" {
		return errors.New(log)
	}
	return nil
}

// The chart is only rendered here, as by Argo CD, so it cannot look anything up.
//
//test:dist
func TestHookRefusesHarmfulUpgrades(t *testing.T) {
	k := newKubernetes(t)
	must.NoError(t, k.runHook(secured)) // the first sync may be what creates the secrets
	k.addSecrets()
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
		k.applyRendered("configmap.yaml", running)
		for values, want := range upgrades {
			if err := k.runHook(values); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%q: got %v, want %q", values, err, want)
			}
		}
	}
}

// No hook runs before an installation on the volumes of an earlier one.
//
//test:dist
func TestNodeKeepsItsSecurity(t *testing.T) {
	k := newKubernetes(t)
	k.addSecrets()
	k.install(secured + "replicas: 1")
	k.uninstall()
	k.run(helmInstall + ",replicas=1")
	k.awaitRefusal(0)
	k.awaitLog("was secured, and these settings turn off TLS between nodes", 0)
	k.run(helmUpgrade + " --set 'skipChecks={security}'")
	k.replacePods(0)
	k.awaitRollout()
	k.upgrade("skipChecks: []")
}

//test:dist
func TestChartWithAnotherUser(t *testing.T) {
	k := newKubernetes(t)
	k.install("replicas: 1\nconfig: {kafka: {quorate.replication: hashicorp-raft}}") // for a second plugin
	records := roundTrip(t, 1, k.pod(0))
	for _, ids := range []string{"{runAsUser: 2000}", "{runAsUser: 3000, runAsGroup: 3000, fsGroup: 3000}"} {
		k.upgrade("podSecurityContext: " + ids)
		wantRecords(t, k.pod(0), records)
	}
	k.run(helmUpgrade + " --set maintenance=true,podSecurityContext.runAsUser=4000")
	k.replacePods(0)
	k.pod(0).must(t, "consensus", "export", "--config", "/etc/quorate/nodes/quorate-0.yaml", "--file", "/var/lib/quorate/export")
}

//test:dist
func TestChartOnOpenShift(t *testing.T) {
	need(t, "the chart", "helm")
	t.Parallel()
	for values, want := range map[string]int{"{}": 0, "openshift: false": 1000, "podSecurityContext: {runAsUser: 7, runAsGroup: 7, fsGroup: 7}": 7} {
		objects := rendered(t, values, "--api-versions", "security.openshift.io/v1")
		for _, kind := range []string{"StatefulSet", "Job"} {
			var pod struct {
				Spec struct {
					SecurityContext struct{ RunAsUser, RunAsGroup, FSGroup int }
				}
			}
			must.NoError(t, json.Unmarshal(ofKind(objects, kind)[0].Spec.Template, &pod))
			if got := pod.Spec.SecurityContext; got.RunAsUser != want || got.RunAsGroup != want || got.FSGroup != want {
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
		return string(ofKind(rendered(t, values), "StatefulSet")[0].Spec.Template)
	}
	three := pod(3, "a,b,c", "a,b,c")
	if three != pod(4, "a,b,c,d", "a,b,c,d") {
		t.Error("a fourth node restarts the others")
	}
	if three == pod(3, "a,b,d", "a,b,c") || three == pod(3, "a,b,c", "a,b,d") {
		t.Error("a changed rack or address restarts no pod")
	}
}
