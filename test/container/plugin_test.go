//go:build integration && linux

package container

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// postgres is a database server beside a Kubernetes. Its user quorate needs a password.
type postgres struct {
	k   *kubernetes
	dir string
}

// asOwner returns the command for one of the server's programs, which refuse to run as root.
func asOwner(t *testing.T, program string) string {
	return "setpriv --reuid nobody --regid nogroup --clear-groups --pdeathsig keep env LC_ALL=C " + strings.TrimSpace(run(t, "pg_config", "--bindir")) + "/" + program
}

func (k *kubernetes) startPostgres(password string) postgres {
	t := k.t
	p := postgres{k: k, dir: shortDir(t)}
	k.run(fmt.Sprintf("cd %s && chown nobody . && %s -D db -U postgres --no-sync && echo 'host all quorate all scram-sha-256' >>db/pg_hba.conf", p.dir, asOwner(t, "initdb")))
	k.serve(fmt.Sprintf("%s -D %s/db -k %[2]s -h %s", asOwner(t, "postgres"), p.dir, gateway), "pg_isready -h "+p.dir)
	t.Cleanup(p.stop) // before the server is killed, which would leave its shared memory behind
	p.query("CREATE USER quorate PASSWORD '" + password + "'")
	p.query("CREATE DATABASE quorate OWNER quorate")
	return p
}

func (p postgres) query(sql string) string {
	p.k.t.Helper()
	return p.k.run(fmt.Sprintf("psql -XAt -h %s -U postgres -c %q", p.dir, sql))
}

// stop ends the server, if it runs.
func (p postgres) stop() {
	if !isAbsent(p.dir + "/db/postmaster.pid") {
		p.k.run(asOwner(p.k.t, "pg_ctl") + " stop -m immediate -D " + p.dir + "/db")
	}
}

func writeURL(k *kubernetes, password string) {
	write(k.t, k.dir+"/url", fmt.Sprintf("postgres://quorate:%s@%s/quorate?sslmode=disable\n", password, gateway))
}

// onPostgres returns a cluster that has followed the manual from its installation to the backend of
// `quorate plugin new --store`. It has some records.
func onPostgres(t *testing.T, values string) (_ *kubernetes, _ postgres, records []string) {
	const heading, password = "Add a plugin", "first-password"
	need(t, "a plugin in the chart", "pg_config", "psql", "setpriv")
	dir := t.TempDir()
	shell(t, dir, theImage(t).root+"/usr/bin/quorate plugin new pglog --store && CGO_ENABLED=0 go -C pglog build -o pglog . && chmod 755 pglog/pglog")
	k := newKubernetes(t)
	k.addImage("v1.2.3-pglog", `umoci insert --image $IMAGE `+dir+`/pglog/pglog /usr/bin/pglog
		key=QUORATE_CONSENSUS__BACKENDS__PGLOG__EXTERNAL
		umoci config --image $IMAGE --config.env ${key}__PATH=/usr/bin/pglog --config.env ${key}__SHA256=$(sha256sum <`+dir+`/pglog/pglog | cut -c-64)`)
	db := k.startPostgres(password)
	writeURL(k, password)
	example := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(section(t, kubernetesPage, heading))
	if example == nil {
		t.Fatalf("%q has no values", heading)
	}
	must.NoError(t, os.WriteFile(k.dir+"/pglog.yaml", []byte(example[1]), 0o600))

	k.install(values)
	k.upgrade("founded: true") // revision 2, as on the page
	records = roundTrip(t, 3, k.pod(0))
	k.follow(kubernetesPage, heading)
	return k, db, records
}

// A plugin gets its secret, and a new one. The check refuses to take the plugin away, and its advice leads to the manual's steps.
//
//test:dist
func TestChartWithAPlugin(t *testing.T) {
	k, db, records := onPostgres(t, "{}")
	load := startLoad(t, k.network, k.pod(0))

	const password = "second-password"
	db.query("ALTER USER quorate PASSWORD '" + password + "'")
	writeURL(k, password)
	k.run("kubectl create secret generic pglog --from-file=url --dry-run=client -o yaml | kubectl replace -f -")
	wantIn(t, "the ended connections", db.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'quorate'"), "t\n")
	k.await("kubectl exec quorate-0 -- quorate topic create after-rotation --if-not-exists")
	awaitHealthyCluster(t, k.pod(0))
	for i := range 3 {
		if restarts := k.field(i, "status.containerStatuses[0].restartCount"); restarts != "0" {
			t.Errorf("%s has restarted %s times", podName(i), restarts)
		}
	}

	const state = "kubectl get statefulset/quorate configmap/quorate -o jsonpath='{.items[0].spec} {.items[1].data}'"
	before := k.run(state)
	const forgetsValues = "helm upgrade quorate configs/helm/quorate --set image.repository=$REGISTRY/quorate,image.tag=v1.2.3-pglog"
	k.refuses(forgetsValues, "quorate-check")
	wantIn(t, "the check's log", k.run("kubectl logs"+checkPods), "would lack its url_file /etc/pglog/url")
	k.refuses("helm rollback quorate 2", "quorate-check")
	wantIn(t, "the check's log", k.run("kubectl logs"+checkPods), "would lack that plugin: first change only backend to etcd-raft", `"quorate consensus status --wait-for etcd-raft"`,
		`roll back to the revision that "helm history" shows as deployed`)
	k.run(`helm rollback quorate $(helm history quorate | awk '/\tdeployed/ {print $1}')`)
	if k.run(state) != before {
		t.Fatal("the refused revisions have changed the pods or their files")
	}

	k.follow(kubernetesPage, "Leave a plugin")
	load.finish()
	k.wantNoFailedHook()
	for i := range 3 {
		if image := k.field(i, "spec.containers[0].image"); !strings.HasSuffix(image, ":v1.2.3") {
			t.Errorf("%s runs %s", podName(i), image)
		}
	}
	awaitHealthyCluster(t, k.pod(0))
	wantRecords(t, k.pod(2), records)
}

// Without the check, a rollback past the plugin strands a pod. Returning to the plugin's revision cures that.
//
//test:dist
func TestChartReturnsToAPlugin(t *testing.T) {
	k, _, records := onPostgres(t, impatient)
	// With a node down, the switch cannot win its race with the rollout.
	k.whileDown(func() {
		k.run("helm rollback quorate 2 --no-hooks")
		k.await("kubectl wait --timeout 0 --for=jsonpath='{.spec.containers[0].image}'=$REGISTRY/quorate:v1.2.3 pod/quorate-2")
	}, 2)
	k.awaitRefusal(2)
	k.awaitLog("/usr/bin/pglog does not exist", 2)

	k.run("helm rollback quorate")
	k.awaitRollout()
	awaitHealthyCluster(t, k.pod(0))
	k.pod(2).must(t, "consensus", "status", "--wait-for", "pglog", "--timeout", "2m")
	wantRecords(t, k.pod(2), records)
}

// The check must not stand in the way of leaving a plugin whose database is gone.
//
//test:dist
func TestChartLeavesADeadPlugin(t *testing.T) {
	k, db, records := onPostgres(t, impatient)
	db.stop()
	k.await("{ kubectl exec quorate-0 -- quorate cluster health 2>&1 || true; } | grep 'cannot use its store'")
	k.follow(lostBackendPage, withTheChart)
	awaitHealthyCluster(t, k.pod(0))
	awaitBackend(t, k.pod(0), "etcd-raft")
	wantRecords(t, k.pod(2), records)
}
