//go:build integration && linux

package container

import (
	"os"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// withAPIServer gives a machine a Kubernetes API server, without nodes or controllers.
func (m *machine) withAPIServer() {
	t := m.t
	dir := t.TempDir()
	certificates, err := lab.NewCertificates(dir)
	must.NoError(t, err)
	must.NoError(t, certificates.Issue("api"))
	cert, key := certificates.Cert("api"), certificates.Key("api")
	write(t, dir+"/tokens", "token,admin,admin,system:masters\n")
	m.env = append(m.env, "KUBECONFIG="+dir+"/kubeconfig", "KUBECACHEDIR="+dir+"/cache")
	m.run("kubectl config set-cluster test --server https://127.0.0.1:6443 --certificate-authority " + certificates.CA() +
		" && kubectl config set-credentials test --token token && kubectl config set-context test --cluster test --user test && kubectl config use-context test")
	m.serve("etcd --unsafe-no-fsync --data-dir "+dir+"/etcd", ": </dev/tcp/127.0.0.1/2379")
	m.serve("kube-apiserver --watch-cache=false --authorization-mode RBAC --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address "+gateway.String()+
		" --service-cluster-ip-range 10.214.0.0/24 --token-auth-file "+dir+"/tokens --tls-cert-file "+cert+" --tls-private-key-file "+key+
		" --kubelet-preferred-address-types InternalIP --feature-gates PodTopologyLabelsAdmission=true"+ // the default from 1.35 on
		" --service-account-issuer test --service-account-key-file "+cert+" --service-account-signing-key-file "+key,
		"kubectl get --raw /readyz && kubectl get namespace default")
}

// newAPIServer returns a machine with a copy of the chart in ./chart, for tests that need no pod.
func newAPIServer(t *testing.T) *machine {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("SKIPPED, and so not tested: the chart's lookups, whose API server only root can isolate here")
	}
	need(t, "the chart's lookups", "helm", "kube-apiserver", "etcd", "kubectl", "ip")
	m := &machine{t: t, dir: t.TempDir(), host: newNetwork(t).host}
	must.NoError(t, os.CopyFS(m.dir+"/chart", os.DirFS(chart)))
	m.withAPIServer()
	return m
}

// withRegistry makes $REGISTRY a real one, from which containerd pulls.
func (k *kubernetes) withRegistry() {
	const address = "127.0.0.1:1338"
	dir := k.t.TempDir()
	run(k.t, "go", "-C", repository+"/tools/package", "build", "-o", dir+"/registry", "github.com/google/go-containerregistry/cmd/registry")
	k.serve(dir+"/registry", ": </dev/tcp/127.0.0.1/1338")
	write(k.t, dir+"/registries.conf", "[[registry]]\nlocation = '"+address+"'\ninsecure = true\n") // it has no TLS
	k.env = append(k.env, "REGISTRY="+address, `BASH_FUNC_skopeo%%=() { command skopeo --registries-conf `+dir+`/registries.conf "$@"; }`)
}

// Follows docs/operations/kubernetes.md. TestChartWithAPlugin, TestChartWithSecrets and TestChartAfterLostVolumes follow
// the other sections.
//
//test:dist
func TestManualOnKubernetes(t *testing.T) {
	need(t, "the commands in kubernetes.md", "git")
	if blocks := len(scripts(t, kubernetesPage)); blocks != 9 {
		t.Fatalf("the page has %d blocks; make the tests run all of them", blocks)
	}
	k := newKubernetesIn(t, checkout(t, "022"))
	k.withRegistry()
	k.limit *= 3 // make may have to compile everything for arm64

	k.follow(kubernetesPage, "Install")
	wantIn(t, "the pushed image", k.run("skopeo inspect --raw docker://$REGISTRY/quorate:v1.2.3"), `"amd64"`, `"arm64"`)
	records := roundTrip(t, 3, k.pod(0))

	load := startLoad(t, k.network, k.pod(0))
	k.follow(kubernetesPage, "Switch the backend")
	awaitBackend(t, k.pod(0), "hashicorp-raft")
	k.run("skopeo copy --all oci-archive:bin/quorate-image.tar docker://$REGISTRY/quorate:v1.3.0")
	k.follow(kubernetesPage, "Upgrade, or change settings")
	for i := range 3 {
		wantIn(t, "the image of "+podName(i), k.field(i, "spec.containers[0].image"), ":v1.3.0")
	}
	k.wantNoFailedHook()
	k.follow(kubernetesPage, "Grow and shrink")
	load.finish()

	k.refuses(helmUpgrade+" --set replicas=2", "could lose the majority")
	awaitHealthyCluster(t, k.pod(0))
	wantRecords(t, k.pod(0), records)
}

// The user may list only Helm's own secrets. The founding must still have a deadline.
//
//test:dist
func TestHelmNeedsFewRights(t *testing.T) {
	m := newAPIServer(t)
	m.run(`kubectl create namespace tenant
		kubectl -n tenant create configmap kube-root-ca.crt # a controller would have
		kubectl -n tenant create role chart --verb get,create,patch --resource configmaps,services,statefulsets,pvc,pdb,networkpolicies
		kubectl -n tenant create role helm --verb '*' --resource secrets
		for role in chart helm; do kubectl -n tenant create rolebinding $role --role $role --user tenant; done
		helm install quorate ./chart -n tenant --kube-as-user tenant`)
	_, err := time.Parse(time.RFC3339, m.run("kubectl -n tenant get configmap quorate -o jsonpath={.data.founded}"))
	must.NoError(t, err)
}

// The API server checks more than a schema can, and the restricted Pod Security Standard on top.
//
//test:dist
func TestAPIServerAcceptsEveryPart(t *testing.T) {
	m := newAPIServer(t)
	write(t, m.dir+"/everything.yaml", everything)
	m.run("kubectl create namespace strict && kubectl label namespace strict pod-security.kubernetes.io/warn=restricted")
	m.run("helm template all ./chart -n strict -f everything.yaml --kube-version " + kubernetesVersion +
		" --set serviceMonitor.enabled=false,alerts.enabled=false | kubectl apply --warnings-as-errors -f -")
}

//test:dist
func TestHelmLimitsTheFounding(t *testing.T) {
	m := newAPIServer(t)
	m.run("kubectl config set-context test --namespace new")
	const (
		upgrade        = "helm upgrade quorate ./chart --no-hooks" // no job would finish
		tomorrow, past = "tomorrow", "2001-01-01T00:00:00Z"
		patch          = "kubectl patch configmap quorate --field-manager helm -p "
		status         = "kubectl patch statefulset quorate --subresource status -p "
	)
	for _, step := range []struct{ command, want string }{
		{"helm install quorate ./chart --create-namespace --server-side=false", tomorrow},
		{upgrade + " --set image.tag=corrected", tomorrow},
		{patch + `'{"data": {"founded": "` + past + `"}}' && ` + upgrade, past},
		{upgrade + " --set founded=false", tomorrow},
		{status + `'{"status": {"replicas": 3, "readyReplicas": 1}}' && ` + upgrade + " --reuse-values", "true"},
		{status + `'{"status": {"readyReplicas": 0}}' && ` + upgrade + " --reset-values", "true"},
		{patch + `'{"data": {"founded": null}}' && ` + upgrade, "true"}, // as an earlier chart has left it
		{"helm uninstall quorate && helm install quorate ./chart", tomorrow},
		{upgrade + " --set maintenance=true", "true"},
	} {
		t.Log(step.command)
		m.run(step.command)
		got := m.run("kubectl get configmap quorate -o jsonpath={.data.founded}")
		if at, err := time.Parse(time.RFC3339, got); err == nil && time.Until(at).Round(time.Hour) == 24*time.Hour {
			got = tomorrow
		}
		if got != step.want {
			t.Fatalf("after %s, founded is %q, want %q", step.command, got, step.want)
		}
	}
}
