//go:build integration && linux

package container

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

//test:dist
func TestChartAfterLostVolumes(t *testing.T) {
	k := newKubernetes(t)
	k.install(impatient)
	records := roundTrip(t, 3, k.pod(0))
	k.run("kubectl exec quorate-0 -- quorate consensus snapshot save - >backup")

	// The survivor stops last, and so has every record. It then stays down, because no pod can mount a volume without its directory.
	survivor := k.volume(0)
	k.whileDown(func() {
		k.loseVolumes(1, 2)
		k.deletePods(0)
		must.NoError(t, os.Rename(survivor, survivor+".away"))
	}, 1, 2)
	k.awaitLog("an absent founder may have the cluster", 1, 2)
	must.NoError(t, os.Rename(survivor+".away", survivor))
	k.follow(kubernetesPage, "Maintenance")
	awaitHealthyCluster(t, k.pod(0))
	wantRecords(t, k.pod(2), records)

	if replaced := k.upgrade("{founded: true, rejoin: []}"); replaced > 0 {
		t.Errorf("founded has replaced %d pods", replaced)
	}
	k.loseVolumes(0, 1, 2)
	k.awaitLog("has been founded before", 0, 1, 2)
	k.run(helmUpgrade + " --set maintenance=true")
	k.replacePods(0, 1, 2)
	k.run(`printf '%s\n' 0 1 2 | xargs -P 3 -I % sh -c \
		'kubectl exec -i quorate-% -- quorate consensus snapshot restore --config /etc/quorate/nodes/quorate-%.yaml --file - <backup'`)
	k.run(helmUpgrade + " --set maintenance=false")
	k.replacePods(0, 1, 2)
	k.awaitRollout()
	wantIn(t, "the restored topics", k.pod(0).must(t, "topic", "list"), "orders")
}

const lostBackendPage, withTheChart = "docs/operations/repair.md", "With the Helm chart"

// Follows docs/operations/repair.md, after every pod has lost its backend's logs.
//
//test:dist
func TestChartLeavesABackend(t *testing.T) {
	k := newKubernetes(t)
	k.install(impatient + "backend: hashicorp-raft")
	records := roundTrip(t, 3, k.pod(0))
	k.whileDown(func() {
		for i := range 3 {
			logs := filepath.Join(k.volume(i), "consensus")
			if isAbsent(logs) {
				t.Fatalf("%s does not exist", logs)
			}
			must.NoError(t, os.RemoveAll(logs))
		}
	}, 0, 1, 2)
	k.awaitLog(lostBackendPage, 0, 1, 2)

	k.follow(lostBackendPage, withTheChart)
	awaitHealthyCluster(t, k.pod(0))
	awaitBackend(t, k.pod(0), "etcd-raft")
	wantRecords(t, k.pod(2), records)
}

//test:dist
func TestChartKnowsThatItIsFounded(t *testing.T) {
	need(t, "the chart", "helm")
	t.Parallel()
	for flags, want := range map[string]bool{
		"": false, "--set founded=true": true, "--is-upgrade": true, "--is-upgrade --set founded=false": false,
		"--set maintenance=true,maintenanceImage=busybox": true,
	} {
		files := ofKind(rendered(t, "skipChecks: [hook]", strings.Fields(flags)...), "ConfigMap")[0].Data
		if got := files["founded"] != ""; got != want {
			t.Errorf("%q: founded is %t, want %t", flags, got, want)
		}
	}
}
