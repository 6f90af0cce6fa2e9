package settings

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "write the tables into the manual; read the diff")

const manual = "../../../docs/operations/settings.md"

// TestManual checks that the manual's tables match this package's.
func TestManual(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile(manual)
	if err != nil {
		t.Fatal(err)
	}
	want := string(content)
	for name, table := range map[string]string{"differences": differences(), "topics": tableOf(Topics), "brokers": tableOf(ownToBrokers()), "groups": tableOf(Groups), "client metrics": tableOf(ClientMetrics)} {
		begin, end := fmt.Sprintf("<!-- begin %s -->\n", name), fmt.Sprintf("<!-- end %s -->\n", name)
		before, rest, ok := strings.Cut(want, begin)
		_, after, closed := strings.Cut(rest, end)
		if !ok || !closed {
			t.Fatalf("%s has no section for %s", manual, name)
		}
		want = before + begin + table + end + after
	}
	if *update {
		if err := os.WriteFile(manual, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := gocmp.Diff(want, string(content)); diff != "" {
		t.Errorf("run go test ./core/cluster/settings -update (-want +got):\n%s", diff)
	}
}

// ownToBrokers returns the broker settings, except those whose row would repeat that of a topic's or a group's setting.
func ownToBrokers() []Setting {
	heirs := slices.Concat(Topics, Groups)
	return slices.DeleteFunc(slices.Clone(Brokers), func(b Setting) bool {
		return slices.ContainsFunc(heirs, func(s Setting) bool {
			_, ofTopic := Topic(s.Name) // the page says that only topics' defaults change at run time
			return !s.Internal && s.brokerName() == b.Name && b.Dynamic == ofTopic && s.Doc == b.Doc && s.usual() == b.usual() && s.values() == b.values()
		})
	})
}

// brokerName returns the first broker setting that s inherits, if any.
func (s Setting) brokerName() string {
	if len(s.Inherits) == 0 {
		return ""
	}
	return s.Inherits[0].Name
}

func tableOf(table []Setting) string {
	var b strings.Builder
	b.WriteString("| setting | default | values | changes | |\n|---|---|---|---|---|\n")
	for _, s := range table {
		if s.Internal {
			continue
		}
		changes := "file"
		switch {
		case s.Key != "":
			changes = "`" + s.Key + "`"
		case s.Ignores("another value"):
			changes = "no effect"
		case s.readOnce:
			changes = "file; no effect at run time"
		case s.Fixed():
			changes = "never"
		case s.Scope == OneBroker:
			changes = "at once, per broker; not in the file"
		case s.Scope == AllBrokers:
			changes = "at once, for all; not in the file"
		case OfCluster(s.Name) != nil && s.Inherits == nil:
			changes = "[cluster](#cluster-settings)"
		case s.Dynamic:
			changes = "at once"
		}
		name := "`" + s.Name + "`"
		if OfCluster(s.brokerName()) != nil {
			name += " (`" + s.brokerName() + "`, [cluster](#cluster-settings))"
		} else if s.brokerName() != "" {
			name += " (`" + s.brokerName() + "`)"
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n", name, s.usual(), s.values(), changes, s.Doc)
	}
	return b.String()
}

// usual returns the value that applies when the setting is unset.
func (s Setting) usual() string {
	if s.Name == MinISR || s.Name == TransactionsMinISR {
		return "by the number of replicas"
	}
	if s.Unset == "0" {
		return "by the number of nodes"
	}
	return cmp.Or(s.Default, "none")
}

var typeNames = map[Type]string{Boolean: "true, false", String: "text", Short: "number", Int: "number", Long: "number", Double: "number", List: "list"}

func (s Setting) values() string {
	return strings.ReplaceAll(cmp.Or(s.Valid(), typeNames[s.Type]), "*", "\\*")
}

func differences() string {
	var b strings.Builder
	b.WriteString("| setting | Quorate | Kafka | why |\n|---|---|---|---|\n")
	for _, table := range [][]Setting{Topics, Brokers} {
		for _, s := range table {
			if s.Why != "" && s.Inherits == nil {
				fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", s.Name, s.usual(), s.Kafka, s.Why)
			}
		}
	}
	return b.String()
}
