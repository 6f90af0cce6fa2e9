//go:build integration && linux

package container

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// everything turns on every part of the chart.
const everything = `
replicas: 7
image: {repository: example/quorate, tag: "1.10", pullSecrets: [pull]}
config: {kafka: {log.retention.bytes: 10737418240}, admin: {allowed_hosts: [console.example]}}
storage: {size: 1Ti, class: fast}
zones: {enabled: true}
tls: {secret: tls}
auth: {secret: user, user: "007"}
external: {enabled: true, domain: kafka.example, tlsSecret: public, sourceRanges: [192.0.2.0/24], annotations: {example/hostname: "{host}"}}
serviceMonitor: {enabled: true, secret: scraper, labels: {release: prometheus}}
alerts: {enabled: true, labels: {release: prometheus}}
podLabels: {team: shop}
podAnnotations: {example/note: "true"}
nodeSelector: {disk: ssd}
tolerations: [{key: kafka, operator: Exists}]
priorityClassName: high
extraEnv: [{name: GOGC, value: "200"}]
extraVolumes: [{name: plugins, emptyDir: {}}]
extraVolumeMounts: [{name: plugins, mountPath: /opt/plugins}]
`

// nearlyNothing turns off what is on by default.
const nearlyNothing = `{replicas: 1, backend: solo, skipChecks: [hook], waitForHealthSeconds: 0, disruptionBudget: {enabled: false}, networkPolicy: {enabled: false}, resources: null}`

//test:dist
func TestChartSeparatesMachines(t *testing.T) {
	need(t, "the chart's affinity", "helm")
	t.Parallel()
	const (
		own      = `{"labelSelector":{"matchLabels":{"app.kubernetes.io/instance":"events","app.kubernetes.io/name":"quorate"}},"topologyKey":"kubernetes.io/hostname"}`
		required = `"requiredDuringSchedulingIgnoredDuringExecution":[`
	)
	for values, want := range map[string]string{
		"{}":                  `{"podAntiAffinity":{` + required + own + `]}}`,
		"shareMachines: null": `{"podAntiAffinity":{` + required + own + `]}}`, // as after an upgrade with --reuse-values
		"shareMachines: true": `{"podAntiAffinity":{"preferredDuringSchedulingIgnoredDuringExecution":[{"podAffinityTerm":` + own + `,"weight":100}]}}`,

		"affinity: {nodeAffinity: {}}":                             `{"nodeAffinity":{},"podAntiAffinity":{` + required + own + `]}}`,
		`affinity: {podAntiAffinity: {` + required + `{a: b}] } }`: required + `{"a":"b"},` + own + `]`,
	} {
		wantIn(t, values, string(ofKind(rendered(t, values), "StatefulSet")[0].Spec.Template), want)
	}
}

//test:dist
func TestChartIsValid(t *testing.T) {
	need(t, "the chart's schema", "helm", "kubernetes-validate")
	t.Parallel()
	dir := t.TempDir()
	args := []string{"--strict", "--no-warn", "--kubernetes-version", kubernetesVersion} // it would warn of Prometheus's kinds
	for name, values := range map[string]string{"default": "{}", "everything": everything, "nothing": nearlyNothing} {
		file := filepath.Join(dir, name)
		write(t, file, values)
		run(t, "helm", "lint", "--strict", "--kube-version", kubernetesVersion, chart, "-f", file)
		manifest, err := template(values)
		must.NoError(t, err)
		if claim := ofKind(objectsIn(t, manifest), "StatefulSet")[0].Spec.VolumeClaimTemplates[0]; claim.APIVersion == "" || claim.Kind == "" {
			t.Errorf("Argo CD would see a difference in the claim %+v", claim)
		}
		write(t, file+".yaml", manifest)
		args = append(args, file+".yaml")
	}
	wantIn(t, "the validation", run(t, "kubernetes-validate", args...), "statefulset/events-quorate", "service/events-quorate-6-external")
}

//test:dist
func TestChartAlerts(t *testing.T) {
	need(t, "the chart's alerts", "helm")
	t.Parallel()
	manifest, err := template(everything)
	must.NoError(t, err)
	var want struct{ Groups []any }
	must.NoError(t, yaml.Unmarshal([]byte(read(t, repository+"/docs/operations/alerts.yaml")), &want))
	got := ofKind(objectsIn(t, manifest), "PrometheusRule")[0].Spec.Groups
	if len(got) != len(want.Groups)+1 || fmt.Sprint(got[:len(want.Groups)]) != fmt.Sprint(want.Groups) {
		t.Errorf("the chart's alerts differ from alerts.yaml; run make generate:\n%v", got)
	}
	need(t, "the chart's own alert", "promtool")
	rules, err := yaml.Marshal(map[string]any{"groups": got})
	must.NoError(t, err)
	dir := t.TempDir()
	write(t, dir+"/rules.yaml", string(rules))
	write(t, dir+"/test.yaml", `{rule_files: [rules.yaml], tests: [{interval: 1m,
  input_series: [{series: 'up{job="quorate", namespace="shop", service="events-quorate-nodes"}', values: 1x10}],
  promql_expr_test: [{expr: 'count(ALERTS{alertname="QuorateNodesMissing", alertstate="firing", namespace="shop"})', eval_time: 7m, exp_samples: [{value: 1}]}]}]}`)
	run(t, "promtool", "test", "rules", dir+"/test.yaml")
}

//test:dist
func TestChartKeepsClientAddresses(t *testing.T) {
	need(t, "the chart's services", "helm")
	t.Parallel()
	for values, want := range map[string]string{
		`type: LoadBalancer`:                            "Local []",
		`trafficPolicy: null, sourceRanges: null`:       "Local []", // as with --reuse-values
		`sourceRanges: [192.0.2.0/24, "2001:db8::/32"]`: "Local [192.0.2.0/24 2001:db8::/32]",
		`trafficPolicy: Cluster`:                        "Cluster []",
		`type: NodePort`:                                "Cluster []",
		`type: NodePort, trafficPolicy: Local`:          "Local []",
	} {
		manifest, err := template("external: {enabled: true, allowUnauthenticated: true, domain: kafka.example, " + values + "}")
		must.NoError(t, err)
		var got []string
		for _, s := range ofKind(objectsIn(t, manifest), "Service") {
			if strings.HasSuffix(s.Metadata.Name, "-external") {
				got = append(got, fmt.Sprint(s.Spec.ExternalTrafficPolicy, " ", s.Spec.LoadBalancerSourceRanges))
			}
		}
		if !slices.Equal(got, []string{want, want, want}) {
			t.Errorf("%s: got %q, want three times %q", values, got, want)
		}
	}
}

// helm template leaves out the notes, so a copy of the chart renders them as a value.
//
//test:dist
func TestChartSaysWhichAddressesNodesSee(t *testing.T) {
	need(t, "the chart's notes", "helm")
	t.Parallel()
	dir := t.TempDir()
	must.NoError(t, os.CopyFS(dir, os.DirFS(chart)))
	wrapped := `{{ define "notes" }}` + read(t, filepath.Join(chart, "templates", "NOTES.txt")) + `{{ end }}notes: {{ include "notes" . | quote }}`
	must.NoError(t, os.WriteFile(filepath.Join(dir, "templates", "notes.yaml"), []byte(wrapped), 0o600))
	const kept, replaced = "keep clients' addresses", "arrive with a machine's address"
	for values, want := range map[string]string{
		"external.type=LoadBalancer":                          kept,
		"external.trafficPolicy=Cluster":                      replaced,
		"external.type=NodePort":                              replaced,
		"external.type=NodePort,external.trafficPolicy=Local": kept,
	} {
		notes, err := output(exec.Command("helm", "template", release, dir, "--kube-version", kubernetesVersion, "--show-only", "templates/notes.yaml",
			"--set", "external.enabled=true,external.allowUnauthenticated=true,external.domain=kafka.example,"+values))
		must.NoError(t, err)
		wantIn(t, "the notes for "+values, notes, want)
	}
}

//test:dist
func TestChartRefusals(t *testing.T) {
	need(t, "the chart's checks", "helm")
	t.Parallel()
	for values, want := range map[string]string{
		`replica: 3`:                           "replica",
		`replicas: 0`:                          "minimum",
		`backend: solo`:                        "only one node",
		`auth: {secret: a}`:                    "auth.secret needs tls.secret",
		`external: {enabled: true, domain: a}`: "any client outside",
		`external: {enabled: true, allowUnauthenticated: true, addresses: [a, b]}`: "no host for node 3",
		`{tls: {secret: a}, auth: {secret: b}, serviceMonitor: {enabled: true}}`:   "set serviceMonitor.secret",
		`backend: hashicorp`:                                       "not one of etcd-raft",
		`fullnameOverride: 1st`:                                    "cannot be the name of a service",
		`external: {addresses: ["a:1"]}`:                           "has a port",
		`config: {admin: {bind: ":1"}}`:                            "must not set admin/bind",
		`zones: {enabled: true, racks: [a, b]}`:                    "a zone for each node",
		`config: {listeners: []}`:                                  "must not set listeners",
		`config: {consensus: {backend: etcd-raft}}`:                "must not set consensus/backend",
		`external: {type: NodePort, sourceRanges: [192.0.2.0/24]}`: "no effect on a NodePort",
		`external: {sourceRanges: [192.0.2.7]}`:                    "sourceRanges",
		`{replicas: 2, founders: 3}`:                               "founders",
	} {
		if _, err := template(values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", values, err, want)
		}
	}
}

// Changing the backend switches the cluster without a restart. Changing a setting replaces the pods one by one.
//
//test:dist
func TestChartRunsAndSwitches(t *testing.T) {
	k := newKubernetes(t)
	k.install("zones: {enabled: true}\nexternal: {enabled: true, type: NodePort, addresses: [127.0.0.1], allowUnauthenticated: true}")
	k.publishNodePorts()
	outside := k.network.onHost(t, "127.0.0.1:31093")
	records := roundTrip(t, 3, k.pod(0).with("--bootstrap", serviceHost+":9092"), outside)
	if brokers := outside.must(t, "broker", "list"); strings.Count(brokers, machineZone) != 3 {
		t.Errorf("not every broker is in %s:\n%s", machineZone, brokers)
	}
	wantConsole(t, k.network, k.field(0, "status.podIP")+":9644", "quorate.default")
	awaitBackend(t, k.pod(0), "etcd-raft")

	if replaced := k.upgrade("backend: hashicorp-raft"); replaced > 0 {
		t.Errorf("the switch replaced %d pods", replaced)
	}
	awaitBackend(t, k.pod(0), "hashicorp-raft")

	if replaced := k.upgrade("config: {kafka: {log.retention.bytes: 10737418240}}"); replaced != 3 {
		t.Errorf("a new setting replaced %d pods", replaced)
	}
	k.wantNoFailedHook()
	wantIn(t, "the setting", outside.must(t, "broker", "config", "get", "log.retention.bytes"), "10737418240")
	wantRecords(t, outside, records)
}

//test:dist
func TestChartWithSecrets(t *testing.T) {
	k := newKubernetes(t)
	certificates, err := lab.NewCertificates(t.TempDir())
	must.NoError(t, err)
	must.NoError(t, certificates.Issue("nodes", "*."+podsDomain, serviceHost))
	k.run(fmt.Sprintf("cp %s ca.crt && cp %s tls.crt && cp %s tls.key && echo correct horse >password", certificates.CA(), certificates.Cert("nodes"), certificates.Key("nodes")))
	k.follow(kubernetesPage, "Secure a cluster")
	inside := k.pod(1)
	wantIn(t, "the users", inside.must(t, "user", "list"), "shop")
	k.refuses("helm upgrade quorate configs/helm/quorate --set image.tag=v1.3.0", "cannot become none")

	k.addCertificate(certificates, "public", "kafka.example")
	k.upgrade(`{backend: hashicorp-raft, config: {kafka: {super.users: "User:ops"}}, external: {enabled: true, type: NodePort, addresses: [localhost], tlsSecret: public}}`)
	k.publishNodePorts()
	anonymous := k.network.onHost(t, "localhost:31092").with("--tls-ca", certificates.CA(), "--tls-server-name", "kafka.example")
	roundTrip(t, 3, inside, anonymous.with("--user", "admin", "--password-file", filepath.Join(k.dir, "password")))
	awaitBackend(t, inside, "hashicorp-raft")
	wantLoginRequired(t, anonymous)
	if _, err := k.network.get("https://" + k.field(0, "status.podIP") + ":9644/metrics"); err == nil || !strings.Contains(err.Error(), "401") {
		t.Errorf("the metrics without a login: %v", err)
	}
	k.stopCleanly(2) // its hook logs in
}

// A cluster grows from one node to six, of which five vote, and replaces the volume of its only founder.
//
//test:dist
func TestChartGrows(t *testing.T) {
	k := newKubernetes(t)
	k.install(impatient + "replicas: 1")
	records := roundTrip(t, 1, k.pod(0))
	// Helm looks up how many nodes a cluster began with. Without that, the API server refuses to let it grow.
	k.refuses("helm template quorate configs/helm/quorate -s templates/statefulset.yaml | kubectl apply -f -", "is invalid")
	k.upgrade("replicas: 2")
	awaitVoters(t, k.pod(0), 2)
	k.uninstall() // the claims remember it
	k.install(impatient)
	awaitVoters(t, k.pod(0), 3) // a leader that has restarted does not reserve a vacancy for an earlier learner
	if replaced := k.upgrade("{replicas: 6, founders: 1}"); replaced > 0 {
		t.Errorf("more nodes replaced %d pods", replaced)
	}
	last := k.pod(5)
	awaitHealthyCluster(t, last)
	awaitVoters(t, last, 5)
	wantIn(t, "the status", last.must(t, "consensus", "status"), "observers: node ")
	last.must(t, "broker", "drain", "1")
	last.must(t, "broker", "drain", "1", "--undo")

	// The name server learns of the others only after a while. Without founded, only they can keep the node from founding.
	restore := k.network.hideNames()
	k.run(`kubectl patch configmap quorate --field-manager helm -p '{"data": {"founded": null}}'`)
	k.loseVolumes(0)
	k.awaitLog("waiting for other nodes", 0)
	restore()
	k.awaitRefusal(0)
	k.run(helmUpgrade + " --set 'rejoin={1}'")
	k.replacePods(0)
	k.awaitRollout()
	wantRecords(t, k.pod(0), records)
}

func awaitVoters(t *testing.T, c client, voters int) {
	t.Helper()
	eventually(t, fmt.Sprint(voters, " voters"), func() error {
		status, err := c("consensus", "status")
		if err == nil && strings.Count(status, " follower ") != voters-1 {
			return fmt.Errorf("the status is:\n%s", status)
		}
		return err
	})
}
