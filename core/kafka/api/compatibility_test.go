package api

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "write what is served into the README and the docs; read the diff")

// feature is a part of Kafka that Quorate lacks, with its APIs if it has any. While none of them is in the table,
// the pages say why.
type feature struct {
	name string
	// visible features, whose absence users can notice, are named in the README.
	visible bool
	keys    []int16
	why     string
}

var features = []feature{
	{name: "several data directories on one node", visible: true},
	{name: "Kerberos", visible: true},
	{"delegation tokens", true, []int16{38, 39, 40, 41}, "use OAuth tokens instead"},
	{"the share coordinator", false, []int16{83, 84, 85, 86, 87}, "only Kafka's brokers send it; in Quorate the group's coordinator keeps this [state](operations/share-groups.md)"},
	{"streams groups", true, []int16{88, 89, 93}, "out of scope: Kafka Streams uses consumer groups"},
	{"UnregisterController", false, []int16{94}, "every node is a broker: `quorate broker unregister`"},
}

// remarks belong to APIs that are served.
var remarks = map[int16]string{
	0:  "versions 0 to 2 are refused; they are advertised because librdkafka would not compress otherwise",
	15: "a group with `group.protocol=consumer` is reported as dead, without the error of version 6, so that older tools still show its offsets",
	29: "SECURITY_DISABLED unless [authorization](operations/acls.md) is on",
	30: "SECURITY_DISABLED unless authorization is on",
	31: "SECURITY_DISABLED unless authorization is on",
	49: "users and client ids, but not IP addresses",
}

// TestPages checks the documentation against the API table.
func TestPages(t *testing.T) {
	t.Parallel()
	apis, missing := compatibility(t)
	for _, section := range []struct{ file, name, text string }{
		{"../../../docs/compatibility.md", "clients", clientTable(t)},
		{"../../../docs/compatibility.md", "apis", apis},
		{"../../../docs/operations/acls.md", "checks", checkTable(t)},
		{"../../../docs/evaluating.md", "missing", missing},
	} {
		content, err := os.ReadFile(section.file)
		if err != nil {
			t.Fatal(err)
		}
		before, rest, ok := strings.Cut(string(content), "<!-- begin "+section.name+" -->\n")
		_, after, closed := strings.Cut(rest, "<!-- end "+section.name+" -->\n")
		if !ok || !closed {
			t.Fatalf("%s has no section %s", section.file, section.name)
		}
		want := before + "<!-- begin " + section.name + " -->\n" + section.text + "<!-- end " + section.name + " -->\n" + after
		if *update {
			if err := os.WriteFile(section.file, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		} else if diff := gocmp.Diff(want, string(content)); diff != "" {
			t.Errorf("%s is out of date: run go test ./core/kafka/api -run TestPages -update (-want +got):\n%s", section.file, diff)
		}
	}
}

// compatibility returns the table of all APIs that Kafka has on a broker's listener, and the
// sentence that names the visible features that are entirely missing.
func compatibility(t *testing.T) (apis, missing string) {
	var b strings.Builder
	b.WriteString("| key | API | Quorate | Kafka 4.4 | |\n|---|---|---|---|---|\n")
	for _, k := range kafkaAPIs(t) {
		versions, remark := "–", ""
		if e := registered.byKey[k.key]; e != nil {
			versions, remark = versionsOf(e), remarks[k.key]
			if !e.on(Client) {
				remark = "between brokers only"
			}
		} else if i := slices.IndexFunc(features, func(f feature) bool { return slices.Contains(f.keys, k.key) }); i >= 0 {
			remark = features[i].why
			if first := features[i].keys[0]; first != k.key && registered.byKey[first] == nil {
				remark = fmt.Sprintf("see %d", first)
			}
		} else {
			t.Errorf("%s (key %d) is neither served nor in features: say why", k.name, k.key)
		}
		fmt.Fprintf(&b, "| %d | %s | %s | %s | %s |\n", k.key, k.name, versions, k.versions, remark)
	}

	var names []string
	for _, f := range features {
		if f.visible && !slices.ContainsFunc(f.keys, func(key int16) bool { return registered.byKey[key] != nil }) {
			names = append(names, f.name)
		}
	}
	if len(names) > 0 {
		missing = "Of Kafka's features, Quorate lacks: " + strings.Join(names, ", ") + ".\n"
	}
	return b.String(), missing
}

// checkTable lists what each API of a client listener requires.
func checkTable(t *testing.T) string {
	var b strings.Builder
	b.WriteString("| key | API | needs | |\n|---|---|---|---|\n")
	for _, k := range kafkaAPIs(t) {
		if e := registered.byKey[k.key]; e != nil && e.on(Client) {
			c, ok := checks[e.key]
			if !ok {
				t.Errorf("%s is served to clients: add it to checks", k.name)
			}
			fmt.Fprintf(&b, "| %d | %s | %s | %s |\n", k.key, k.name, c.needs, c.note)
		}
	}
	return b.String()
}

// clientTable lists the clients of test/compat with the versions that the build pins.
func clientTable(t *testing.T) string {
	t.Helper()
	return "| | version |\n|---|---|\n" +
		"| franz-go | " + pinned(t, "../../../go.mod", `twmb/franz-go v(\d+\.\d+)`) + " |\n" +
		"| Kafka's Java client, command-line tools, Streams and Connect | " +
		pinned(t, "../../../test/compat/java/pom.xml", `<artifactId>kafka-tools</artifactId>\s*<version>(\d+\.\d+)`) + " |\n" +
		"| MirrorMaker 2 | " + pinned(t, "../../../test/compat/java/mirror/pom.xml", `connect-mirror</artifactId>\s*<version>(\d+\.\d+)`) + " |\n" +
		"| confluent-kafka-python | " + pinned(t, "../../../test/compat/transactional_clients_test.go", `confluent-kafka==(\d+\.\d+)`) + " |\n" +
		"| kafkajs | " + pinned(t, "../../../test/compat/transactional_clients_test.go", `kafkajs@(\d+\.\d+)`) + " |\n" +
		"| kcat, with librdkafka | the distribution's: 1.7 with 2.0 on Debian 12 |\n"
}

func pinned(t *testing.T, file, pattern string) string {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	match := regexp.MustCompile(pattern).FindSubmatch(content)
	if match == nil {
		t.Fatalf("%s does not match %s", file, pattern)
	}
	return string(match[1])
}

type kafkaAPI struct {
	key            int16
	name, versions string
}

// kafkaAPIs reads the APIs of Kafka 4.4's broker listener.
func kafkaAPIs(t *testing.T) []kafkaAPI {
	t.Helper()
	content, err := os.ReadFile("testdata/kafka.tsv")
	if err != nil {
		t.Fatal(err)
	}
	var all []kafkaAPI
	for _, line := range strings.Split(strings.TrimSpace(string(content)), "\n")[1:] {
		fields := strings.Split(line, "\t")
		key, err := strconv.ParseInt(fields[0], 10, 16)
		if err != nil || len(fields) != 3 {
			t.Fatalf("testdata/kafka.tsv: %q: want key, api and versions", line)
		}
		all = append(all, kafkaAPI{int16(key), fields[1], fields[2]})
	}
	slices.SortFunc(all, func(a, b kafkaAPI) int { return cmp.Compare(a.key, b.key) })
	return all
}

func versionsOf(e *entry) string {
	if e.minVersion == e.maxVersion {
		return strconv.Itoa(int(e.minVersion))
	}
	return fmt.Sprintf("%d-%d", e.minVersion, e.maxVersion)
}
