//go:build integration && linux

package container

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/test/must"
)

func yamlIn(t *testing.T, path string) (tree map[string]any) {
	t.Helper()
	must.NoError(t, yaml.Unmarshal([]byte(read(t, path)), &tree))
	return tree
}

// YAML reads a key with nothing but comments below it as null, for which Helm drops the chart's default.
//
//test:dist
func TestChartTakesKeysWithoutValues(t *testing.T) {
	need(t, "the chart's defaults", "helm")
	t.Parallel()
	sections, keys := map[string]any{}, map[string]any{}
	for name, value := range yamlIn(t, chart+"/values.yaml") {
		if slices.Contains([]string{"resources", "podSecurityContext", "updateStrategy"}, name) {
			continue
		}
		sections[name] = nil
		if section, ok := value.(map[string]any); ok {
			empty := map[string]any{}
			for key := range section {
				empty[key] = nil
			}
			delete(empty, "adminFrom")
			keys[name] = empty
		}
	}
	const noHook = "--no-hooks" // whose name has a checksum of the values
	want, err := template("{}", noHook)
	must.NoError(t, err)
	for name, tree := range map[string]any{"sections": sections, "their keys": keys} {
		values, err := yaml.Marshal(tree)
		must.NoError(t, err)
		if got, err := template(string(values), noHook); err != nil || got != want {
			t.Errorf("empty %s change the manifest (%v):\n%s", name, err, got)
		}
	}

	closed, err := template("networkPolicy: {adminFrom: null}")
	must.NoError(t, err)
	if strings.Contains(closed, "prometheus") {
		t.Error("an empty adminFrom opens the admin port")
	}
	empty := yamlIn(t, repository+"/configs/quorate.yaml")
	delete(empty, "listeners")
	var values []string
	for _, section := range slices.Sorted(maps.Keys(empty)) {
		values = append(values, section+": {unset: null}")
	}
	const secured = "tls: {secret: a}\nauth: {secret: b}\n"
	wantFile := firstFile(t, secured)
	for _, config := range []string{strings.Join(values, ", "), "kafka: null, admin: null, consensus: {backends: null}, cluster: {tls: null}"} {
		got := strings.NewReplacer("log: {}\n", "", "mirror: {}\n", "", "tiering: {}\n", "").Replace(firstFile(t, secured+"config: {"+config+"}"))
		if got != wantFile {
			t.Errorf("%s: got the file\n%s\nwant\n%s", config, got, wantFile)
		}
	}
}

// firstFile returns the config file of pod 0.
func firstFile(t *testing.T, values string, flags ...string) string {
	t.Helper()
	return ofKind(rendered(t, values, flags...), "ConfigMap")[0].Data["events-quorate-0.yaml"]
}

//test:dist
func TestChartTakesKafkaSettingsInEveryForm(t *testing.T) {
	need(t, "the chart's settings", "helm")
	t.Parallel()
	const six = "map[num.partitions:6]"
	for _, tt := range []struct{ values, set, want string }{
		{"config: {kafka: {num.partitions: 6}}", "", six},
		{"config: {kafka: {num: {partitions: 6}}}", "", six},
		{"config: {kafka: [num.partitions=6]}", "", six},
		{"", "config.kafka.num.partitions=6", six},
		{"config: {kafka: {num.partitions: 6}}", "config.kafka.num.partitions=6", six},
		{"config: {kafka: {num.partitions: 3}}", `config.kafka.num\.partitions=6`, six},
		{"", "config.kafka.log.cleanup.policy={compact,delete}", "map[log.cleanup.policy:compact,delete]"},
		{"", "config.kafka.log.retention.ms=9223372036854775807", "map[log.retention.ms:9223372036854775807]"},
		{"config: {kafka: {super.users: ['User:a', 'User:b']}}", "", "map[super.users:User:a;User:b]"},
		{
			"config:\n  kafka: |\n    # Comment\n    num.partitions = 6\n\n    super.users=User:CN=a\n    auto.create.topics.enable=false\n", "",
			"map[auto.create.topics.enable:false num.partitions:6 super.users:User:CN=a]",
		},
	} {
		path := filepath.Join(t.TempDir(), "quorate.yaml")
		write(t, path, firstFile(t, tt.values, "--set", tt.set))
		cfg, err := configs.Load(configs.Source{Path: path})
		if err != nil {
			t.Errorf("%s %s: a node refuses the file: %v", tt.values, tt.set, err)
		} else if got := fmt.Sprint(cfg.Static()); got != tt.want {
			t.Errorf("%s %s: got %s, want %s", tt.values, tt.set, got, tt.want)
		}
	}
	wantIn(t, "the file", firstFile(t, "", "--set", "config.admin.allowed_hosts=console.example"), "- console.example\n")
}

//test:dist
func TestChartRefusesInItsOwnWords(t *testing.T) {
	need(t, "the chart's checks", "helm")
	t.Parallel()
	const external = "external: {enabled: true, allowUnauthenticated: true, "
	for values, want := range map[string]string{
		`config: {kafka: "a=b\nnum.partitions: 6"}`:                   "line 2 of config.kafka is not a whole name=value",
		`config: {kafka: "super.users=User:a;\\\n User:CN=b"}`:        "line 1 of config.kafka",
		`config: {kafka: 6}`:                                          "line 1 of config.kafka",
		`config: {kafka: [{num.partitions: 6}]}`:                      "line 1 of config.kafka",
		`config: {kafka: {num.partitions: 3, num: {partitions: 6}}}`:  `--set 'config.kafka.num\.partitions=VALUE'`,
		`config: {num.partitions: 6}`:                                 "Kafka's settings go under config.kafka",
		`config: {consensus: hashicorp-raft}`:                         "config.consensus must be a map",
		`storage: {size: 20GB}`:                                       "not a size such as 20Gi",
		`config: {consensus: {backends: [pglog]}}`:                    "config.consensus.backends must be a map",
		`config: {admin: {allowed_hosts: {a: b}}}`:                    "must be a list of hosts",
		external + `addresses: [lb.example, lb.example, lb.example]}`: "nodes 1 and 2 would both be at lb.example:9094",
		external + `addresses: [a.example, b.example, A.example.]}`:   "nodes 1 and 3 would both be at a.example:9094",
	} {
		if _, err := template(values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", values, err, want)
		}
	}
	_, err := template(external + "type: NodePort, addresses: [a, a, a]}") // each node has its own port
	must.NoError(t, err)
}

// No pod is ready while the metadata log is down.
//
//test:dist
func TestChartLeadsClientsToPodsThatAreNotReady(t *testing.T) {
	need(t, "the chart's services", "helm")
	t.Parallel()
	for _, s := range ofKind(rendered(t, everything), "Service") {
		if !s.Spec.PublishNotReadyAddresses {
			t.Errorf("%s leads only to ready pods", s.Metadata.Name)
		}
	}
}
