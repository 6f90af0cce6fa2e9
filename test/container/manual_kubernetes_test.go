//go:build integration && linux

package container

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// withAPIServer gives a machine a Kubernetes API server without nodes, and the files of a secure cluster.
func (m *machine) withAPIServer() {
	t := m.t
	dir := t.TempDir()
	certificates, err := lab.NewCertificates(dir)
	must.NoError(t, err)
	must.NoError(t, certificates.Issue("api", "*.quorate-nodes.default.svc.cluster.local", "quorate.default.svc.cluster.local"))
	cert, key := certificates.Cert("api"), certificates.Key("api")
	for name, content := range map[string]string{"ca.crt": read(t, certificates.CA()), "tls.crt": read(t, cert), "tls.key": read(t, key), "password": "correct horse\n"} {
		write(t, filepath.Join(m.dir, name), content)
	}
	write(t, dir+"/tokens", "token,admin,admin,system:masters\n")
	write(t, dir+"/registries.conf", "[[registry]]\nlocation = '127.0.0.1:1338'\ninsecure = true\n")
	m.env = append(m.env, "KUBECONFIG="+dir+"/kubeconfig", "KUBECACHEDIR="+dir+"/cache", "REGISTRY=127.0.0.1:1338",
		`BASH_FUNC_helm%%=() { command helm "$@" $([ $1 != upgrade ] || echo --no-hooks); }`,       // no job would finish; follow runs it
		`BASH_FUNC_skopeo%%=() { command skopeo --registries-conf `+dir+`/registries.conf "$@"; }`) // the registry has no TLS
	m.run("kubectl config set-cluster test --server https://127.0.0.1:6443 --certificate-authority " + certificates.CA() +
		" && kubectl config set-credentials test --token token && kubectl config set-context test --cluster test --user test && kubectl config use-context test")
	m.serve("etcd --data-dir "+dir+"/etcd", ": </dev/tcp/127.0.0.1/2379")
	m.serve("kube-apiserver --watch-cache=false --authorization-mode RBAC --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address "+gateway.String()+
		" --service-cluster-ip-range 10.214.0.0/24 --token-auth-file "+dir+"/tokens --tls-cert-file "+cert+" --tls-private-key-file "+key+
		" --service-account-issuer test --service-account-key-file "+cert+" --service-account-signing-key-file "+key,
		"kubectl get --raw /readyz && kubectl get namespace default")
}

// follow runs a block of kubernetes.md. The API server has no nodes, so p runs the pods, and answers for them.
func (p *pods) follow(m *machine, script string) (out string) {
	p.t.Helper()
	for line := range strings.Lines(script) {
		command, inPod := strings.CutPrefix(line, "kubectl exec quorate-0 -- ")
		switch {
		case inPod:
			text, err := p.all[0].exec(strings.Fields(command)...)
			must.NoError(p.t, err)
			out += text
		case strings.HasPrefix(line, "kubectl rollout status"): // apply has waited
			m.run(strings.Replace(line, "rollout status", "get", 1))
		case strings.HasPrefix(line, "kubectl delete pod"):
			m.run(line)
			p.replaceAll()
		case strings.HasPrefix(line, "kubectl wait pod/"): // replaceAll has waited
		default:
			out += m.run(line)
		}
		if strings.HasPrefix(line, "helm ") {
			p.mountSecrets(m)
			p.apply(m.run("helm get manifest quorate && helm get hooks quorate"))
		}
	}
	return out
}

func (p *pods) mountSecrets(m *machine) {
	var secrets struct {
		Items []struct {
			Metadata struct{ Name string }
			Data     map[string][]byte
		}
	}
	must.NoError(p.t, json.Unmarshal([]byte(m.run("kubectl get secrets --field-selector type=Opaque -o json")), &secrets))
	for _, s := range secrets.Items {
		files := map[string]string{}
		for name, content := range s.Data {
			files[name] = string(content)
		}
		p.mount(s.Metadata.Name, files)
	}
}

// installWithFewRights installs the chart as a user who may list only Helm's own secrets. The founding must still have a deadline.
func (m *machine) installWithFewRights() {
	m.run(`kubectl create namespace tenant
		kubectl -n tenant create configmap kube-root-ca.crt # a controller would have
		kubectl -n tenant create role chart --verb get,create,patch --resource configmaps,services,statefulsets,pvc,pdb,networkpolicies
		kubectl -n tenant create role helm --verb '*' --resource secrets
		for role in chart helm; do kubectl -n tenant create rolebinding $role --role $role --user tenant; done
		helm install quorate configs/helm/quorate -n tenant --kube-as-user tenant`)
	_, err := time.Parse(time.RFC3339, m.run("kubectl -n tenant get configmap quorate -o jsonpath={.data.founded}"))
	must.NoError(m.t, err)
}

// Follows docs/operations/kubernetes.md.
//
//test:dist
func TestManualOnKubernetes(t *testing.T) {
	p := newPods(t)
	need(t, "the commands in kubernetes.md", "kube-apiserver", "etcd", "kubectl", "git")
	m := &machine{t: t, dir: checkout(t, "022"), host: p.network.host, env: []string{"GOPROXY=off"}}
	m.withAPIServer()
	m.installWithFewRights()
	dir := t.TempDir()
	run(t, "go", "-C", repository+"/tools/package", "build", "-o", dir+"/registry", "github.com/google/go-containerregistry/cmd/registry")
	m.serve(dir+"/registry", ": </dev/tcp/127.0.0.1/1338")
	steps := scripts(t, "docs/operations/kubernetes.md")
	if len(steps) != 7 {
		t.Fatalf("the page has %d blocks; make this test run all of them", len(steps))
	}
	install, switchBackend, upgrade, secure, grow, shrink := steps[0], steps[1], steps[2], steps[3], steps[4], steps[5]
	uninstall := func() {
		m.run("helm uninstall quorate")
		stop(p.all...)
		p.all = nil
		clear(p.volumes)
	}

	p.follow(m, install)
	wantIn(t, "the pushed image", m.run("skopeo inspect --raw docker://$REGISTRY/quorate:v1.2.3"), `"amd64"`, `"arm64"`)
	records := roundTrip(t, 3, p.all[0].quorate)
	p.follow(m, switchBackend)
	awaitBackend(t, p.all[0].quorate, "hashicorp-raft")
	p.follow(m, upgrade)
	p.follow(m, grow)
	m.refuses("helm upgrade quorate configs/helm/quorate --reuse-values --set replicas=2", "could lose the majority")
	p.follow(m, shrink)
	awaitHealthyCluster(t, p.all[0].quorate)
	wantRecords(t, p.all[0].quorate, records)
	p.loseVolumes(1, 2)
	p.follow(m, steps[6])
	awaitHealthyCluster(t, p.all[0].quorate)
	wantRecords(t, p.all[0].quorate, records)
	uninstall()

	p.follow(m, secure)
	wantIn(t, "the users", client(p.all[1].quorate).must(t, "user", "list"), "shop")
	m.refuses("helm upgrade quorate configs/helm/quorate --set image.tag=v1.3.0", "cannot become none")
	uninstall()

	// Helm looks up how many nodes a cluster began with. Without that, the API server refuses to let it grow.
	p.follow(m, "helm install quorate configs/helm/quorate --set replicas=1\n")
	m.refuses("helm template quorate configs/helm/quorate -s templates/statefulset.yaml | kubectl apply -f -", "is invalid")
	p.follow(m, "helm upgrade quorate configs/helm/quorate --set replicas=2\n")
	// The claims remember it after an uninstall. A controller would have created this one.
	m.run(`part() { kubectl get statefulset quorate -o jsonpath="{$1}"; }
		echo "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-quorate-0, labels: $(part .spec.selector.matchLabels)},
		  spec: $(part .spec.volumeClaimTemplates[0].spec)}" | kubectl create -f <(echo ---; tr -d '\t')`)
	m.run("helm uninstall quorate")
	stop(p.all...)
	p.all = nil
	p.follow(m, "helm install quorate configs/helm/quorate\n")
	roundTrip(t, 3, p.all[2].quorate)

	// The API server checks more than a schema can, and the restricted Pod Security Standard on top.
	write(t, m.dir+"/everything.yaml", everything)
	m.run("kubectl create namespace strict && kubectl label namespace strict pod-security.kubernetes.io/warn=restricted")
	m.run("helm template all configs/helm/quorate -n strict -f everything.yaml --kube-version " + kubernetesVersion +
		" --set serviceMonitor.enabled=false,alerts.enabled=false | kubectl apply --warnings-as-errors -f -")
}

//test:dist
func TestHelmLimitsTheFounding(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("SKIPPED, and so not tested: the chart's lookups, whose API server only root can isolate here")
	}
	need(t, "the chart's lookups", "helm", "kube-apiserver", "etcd", "kubectl", "ip")
	m := &machine{t: t, dir: t.TempDir(), host: newNetwork(t).host}
	must.NoError(t, os.CopyFS(m.dir+"/chart", os.DirFS(chart)))
	m.withAPIServer()
	m.run("kubectl config set-context test --namespace new")
	const (
		upgrade        = "helm upgrade quorate ./chart"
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
