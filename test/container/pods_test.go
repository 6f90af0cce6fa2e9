//go:build integration && linux

package container

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/examples"
	"github.com/quorate/quorate/test/must"
)

const (
	kubernetesPage = "docs/operations/kubernetes.md"
	// The names and commands below are those of that page.
	serviceHost = "quorate.default.svc.cluster.local"
	podsDomain  = "quorate-nodes.default.svc.cluster.local"
	helmInstall = "helm install quorate configs/helm/quorate --set image.repository=$REGISTRY/quorate,image.tag=v1.2.3"
	helmUpgrade = "helm upgrade quorate configs/helm/quorate --reuse-values"
	// impatient is for tests that stop pods in a cluster that is not healthy. Each stop would take two minutes.
	impatient = "waitForHealthSeconds: 3\n"
)

// follow runs the commands under a heading of a page, as they are written, and returns their output.
func (k *kubernetes) follow(page, heading string) (out string) {
	k.t.Helper()
	for _, b := range examples.Blocks(page, section(k.t, page, heading)) {
		for line := range strings.Lines(b.Script) {
			k.t.Log(time.Now().Format(time.TimeOnly), strings.TrimSpace(line))
			out += k.run(line)
		}
	}
	return out
}

// withValues returns a command of Helm with values in YAML.
func withValues(command, values string) string {
	return command + " -f - <<'VALUES'\n" + values + "\nVALUES\n"
}

// install installs the chart, and waits until its pods are ready.
func (k *kubernetes) install(values string) {
	k.t.Helper()
	k.run(withValues(helmInstall, values))
	k.awaitRollout()
}

// upgrade changes some values, waits until the pods are ready, and returns how many it has replaced.
func (k *kubernetes) upgrade(values string) (replaced int) {
	k.t.Helper()
	const list = "kubectl get pods -l app.kubernetes.io/name=quorate -o jsonpath='{.items[*].metadata.uid}'"
	before := k.run(list)
	k.run(withValues(helmUpgrade, values))
	k.awaitRollout()
	after := k.run(list)
	for id := range strings.FieldsSeq(before) {
		if !strings.Contains(after, id) {
			replaced++
		}
	}
	return replaced
}

func (k *kubernetes) awaitRollout() {
	k.t.Helper()
	k.run("kubectl rollout status statefulset/quorate")
}

// uninstall removes the release and its pods. The claims stay.
func (k *kubernetes) uninstall() {
	k.t.Helper()
	k.run("helm uninstall quorate --cascade=foreground") // its own --wait sometimes fails at once, while the pods terminate
	k.await(`test -z "$(kubectl get pods,statefulsets -l app.kubernetes.io/name=quorate -o name)"`)
}

// pod returns a client that runs in a pod.
func (k *kubernetes) pod(index int) client {
	return func(args ...string) (string, error) {
		return k.try(`kubectl exec "$0" -- quorate "$@"`, append([]string{podName(index)}, args...)...)
	}
}

func podName(index int) string { return fmt.Sprint("quorate-", index) }

// field returns a field of a pod, such as status.podIP.
func (k *kubernetes) field(index int, path string) string {
	k.t.Helper()
	return k.run(fmt.Sprintf("kubectl get pod %s -o jsonpath='{.%s}'", podName(index), path))
}

// volume returns the directory of a pod's claim.
func (k *kubernetes) volume(index int) string {
	k.t.Helper()
	return filepath.Join(k.state, k.run("kubectl get pvc -o jsonpath={.spec.volumeName} data-"+podName(index)))
}

// stopCleanly deletes a pod, whose hook must succeed and whose node must then stop.
func (k *kubernetes) stopCleanly(index int) {
	k.t.Helper()
	log := k.run(fmt.Sprintf("kubectl logs --follow %s | { read -r; kubectl delete pod %[1]s >&2 & cat; wait $!; }", podName(index)))
	wantIn(k.t, "the log of a deleted pod", log, "msg=stopped")
	k.wantNoFailedHook()
}

// wantNoFailedHook expects that every pod has found the cluster healthy before it stopped.
func (k *kubernetes) wantNoFailedHook() {
	k.t.Helper()
	if events := k.run("kubectl get events --no-headers --field-selector reason=FailedPreStopHook"); events != "" {
		k.t.Errorf("a pod's hook has failed:\n%s", events)
	}
}

// whileDown deletes some pods, and keeps their successors from starting until f returns.
func (k *kubernetes) whileDown(f func(), indexes ...int) {
	k.t.Helper()
	k.run("kubectl cordon " + machineName)
	k.deletePods(indexes...)
	f()
	k.run("kubectl uncordon " + machineName)
}

// loseVolumes gives some pods new volumes.
func (k *kubernetes) loseVolumes(indexes ...int) {
	k.t.Helper()
	k.run("kubectl delete pvc --wait=false" + eachPod(" data-", indexes))
	k.deletePods(indexes...)
}

// deletePods deletes some pods at once, and waits until they are gone. It waits by their ids, because kubectl's own wait
// can miss a deletion, and then hangs on the successor of the same name.
func (k *kubernetes) deletePods(indexes ...int) {
	k.t.Helper()
	var ids []string
	for _, i := range indexes {
		ids = append(ids, k.field(i, "metadata.uid"))
	}
	k.run("kubectl delete pod --wait=false" + eachPod(" ", indexes))
	k.run(fmt.Sprintf(`while true; do
		present=$(kubectl get pods -o jsonpath='{.items[*].metadata.uid}')
		[[ $present =~ %s ]] || break
		sleep 0.3
	done`, strings.Join(ids, "|")))
}

func eachPod(prefix string, indexes []int) (names string) {
	for _, i := range indexes {
		names += prefix + podName(i)
	}
	return names
}

// replacePods deletes all pods at once, and waits until their successors run.
func (k *kubernetes) replacePods(indexes ...int) {
	k.t.Helper()
	k.deletePods(indexes...)
	k.await("kubectl wait --timeout 0 --for=jsonpath='{.status.phase}'=Running" + eachPod(" pod/", indexes))
}

// awaitLog waits until some pods have logged a text.
func (k *kubernetes) awaitLog(text string, indexes ...int) {
	k.t.Helper()
	for _, i := range indexes {
		eventually(k.t, text, func() error {
			log, err := k.try("kubectl logs " + podName(i))
			if err == nil && !strings.Contains(log, text) {
				return fmt.Errorf("the log of %s is:\n%s", podName(i), log)
			}
			return err
		})
	}
}

// awaitRefusal waits until a pod's node has exited with the code that asks the operator to act.
func (k *kubernetes) awaitRefusal(index int) {
	k.t.Helper()
	k.await("kubectl wait --timeout 0 --for=jsonpath='{.status.containerStatuses[0].lastState.terminated.exitCode}'=78 pod/" + podName(index))
}

// addCertificate creates a secret with a certificate for some names.
func (k *kubernetes) addCertificate(c *lab.Certificates, secret string, names ...string) {
	k.t.Helper()
	must.NoError(k.t, c.Issue(secret, names...))
	k.run(fmt.Sprintf("kubectl create secret generic %s --from-file ca.crt=%s --from-file tls.crt=%s --from-file tls.key=%s", secret, c.CA(), c.Cert(secret), c.Key(secret)))
}
