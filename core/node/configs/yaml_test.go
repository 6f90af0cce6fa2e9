package configs

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"
	"github.com/spf13/pflag"
)

// A number means the same everywhere: in a key with a schema, in the backend's options, as a node's id, in the
// environment and in a flag.
func TestNumbersHaveOneMeaning(t *testing.T) {
	tests := []struct {
		text string
		want int
	}{
		{"256", 256},
		{"0256", 256}, // 174 in YAML 1.1
		{"08", 8},
		{"+12", 12},
		{"1_000", 1000},
		{"0x1F", 31},
		{"0o17", 15},
		{"1e3", 1000},
		{"9.87e+02", 987}, // as Helm writes large numbers
		{"7.0", 7},
	}
	for _, tt := range tests {
		t.Run(tt.text, func(t *testing.T) {
			t.Chdir(t.TempDir())
			file := fmt.Sprintf("cluster: { join: true, bind: 127.0.0.1:7001, peers: { %s: 127.0.0.1:7002 } }\n"+
				"consensus: { options: { a: %[1]s, b: [%[1]s], c: \"%[1]s\" } }\nkafka: { num.partitions: %[1]s }\n", tt.text)
			if err := os.WriteFile("quorate.yaml", []byte(file), 0o600); err != nil {
				t.Fatal(err)
			}
			flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
			AddFlags(flags)
			if err := flags.Parse([]string{"--set=kafka/offsets.topic.num.partitions=" + tt.text, "--set=consensus/options/f=" + tt.text}); err != nil {
				t.Fatal(err)
			}
			cfg, err := Load(Source{Path: "quorate.yaml", Flags: flags, Env: []string{
				"QUORATE_KAFKA__GROUP_MAX_SIZE=" + tt.text, "QUORATE_CONSENSUS__OPTIONS__E=" + tt.text,
			}})
			if err != nil {
				t.Fatal(err)
			}
			options := map[string]any{"a": tt.want, "b": []any{tt.want}, "c": tt.text, "e": tt.want, "f": tt.want}
			if diff := cmp.Diff(options, cfg.Consensus.Options); diff != "" {
				t.Errorf("options (-want +got):\n%s", diff)
			}
			want := fmt.Sprint(tt.want)
			got := []string{cfg.Kafka["num.partitions"], cfg.Kafka["offsets.topic.num.partitions"], cfg.Kafka["group.max.size"]}
			if diff := cmp.Diff([]string{want, want, want}, got); diff != "" {
				t.Errorf("file, flag, environment (-want +got):\n%s", diff)
			}
			if cfg.Cluster.Peers[int32(tt.want)] != "127.0.0.1:7002" {
				t.Errorf("peers are %v, want node %d", cfg.Cluster.Peers, tt.want)
			}
		})
	}
}

// Booleans have the six spellings of YAML 1.2; other words are text where text is allowed.
func TestPlainScalars(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]any{
		"true": true, "True": true, "TRUE": true, "false": false, "False": false, "FALSE": false,
		"yes": "yes", "on": "on", "tRUE": "tRUE", "~": nil, "null": nil, "": nil,
		"2024-01-01": "2024-01-01", "12:30": "12:30", "1.5": 1.5, "18446744073709551615": uint64(18446744073709551615),
	} {
		if got, err := plain(text); err != nil || got != want {
			t.Errorf("%q: got %v (%T), %v, want %v", text, got, got, err, want)
		}
		on, isBool := want.(bool)
		got, err := value{kind: "bool"}.parse(text)
		if (err == nil) != isBool || isBool && got != on {
			t.Errorf("%q as a boolean: got %v, %v", text, got, err)
		}
	}
}

// Merge keys supply the keys that a mapping lacks, in sections, lists and options.
func TestMergeKeys(t *testing.T) {
	a := txtar.Parse([]byte(`
-- quorate.yaml --
listeners:
  - &first
    name: a
    bind: 127.0.0.1:9092
    allow_plaintext: True
  - <<: *first
    name: b
    bind: 127.0.0.1:9093
consensus:
  supervision: { <<: [&x { crash_limit: 7 }, { crash_limit: 8, stop_grace: 1s }], hang_after: 4s }
  external: { env: { A: &word x }, args: [a, *word] }
  options:
    one: &one { a: 1, b: 2 }
    two: { b: 3, <<: *one }
`))
	cfg, err := Load(source(t, a))
	if err != nil {
		t.Fatal(err)
	}
	if l := cfg.Listeners; len(l) != 2 || l[1].Name != "b" || l[1].Bind != "127.0.0.1:9093" || !l[1].AllowPlaintext {
		t.Errorf("got listeners %+v, want b to inherit allow_plaintext", l)
	}
	if s := cfg.Consensus.Supervision; s.CrashLimit != 7 || s.StopGrace.String() != "1s" || s.HangAfter.String() != "4s" {
		t.Errorf("got supervision %+v, want crash_limit 7, stop_grace 1s and hang_after 4s", s)
	}
	if diff := cmp.Diff([]string{"a", "x"}, cfg.Consensus.External.Args); diff != "" {
		t.Errorf("args (-want +got):\n%s", diff)
	}
	want := map[string]any{"one": map[string]any{"a": 1, "b": 2}, "two": map[string]any{"a": 1, "b": 3}}
	if diff := cmp.Diff(want, cfg.Consensus.Options); diff != "" {
		t.Errorf("options (-want +got):\n%s", diff)
	}
}

// Exponentially expanding aliases are rejected before they exhaust memory.
func TestAliasExpansionLimit(t *testing.T) {
	var b strings.Builder
	b.WriteString("consensus:\n  options:\n    a0: &a0 [1, 2, 3, 4, 5, 6, 7, 8, 9]\n")
	for i := 1; i < 12; i++ {
		fmt.Fprintf(&b, "    a%d: &a%d [%s]\n", i, i, strings.TrimSuffix(strings.Repeat(fmt.Sprintf("*a%d, ", i-1), 9), ", "))
	}
	_, err := Load(source(t, &txtar.Archive{Files: []txtar.File{{Name: "quorate.yaml", Data: []byte(b.String())}}}))
	if err == nil || !strings.Contains(err.Error(), "its aliases add up to more than") {
		t.Errorf("got %v, want an error about alias expansion", err)
	}
}

// The error for unreadable input says what is expected.
func TestUnreadableFiles(t *testing.T) {
	dir := t.TempDir()
	utf16 := func(s string) string {
		var b strings.Builder
		for _, c := range []byte(s) {
			b.Write([]byte{c, 0})
		}
		return b.String()
	}
	tests := []struct{ name, content, want string }{
		{"UTF-16 without a byte order mark", utf16("node: {}\n"), "quorate.yaml: is not YAML: control characters are not allowed (expected UTF-8"},
		{"Windows-1252", "node:\n  rack: caf\xe9\n", "UTF-8 octet sequence (expected UTF-8"},
		{"too large", strings.Repeat("#", maxFileBytes+1), "is larger than 1048576 bytes"},
		{"a directory", "", "is a directory"},
	}
	for _, tt := range tests {
		path := dir
		if tt.content != "" {
			path = dir + "/quorate.yaml"
			if err := os.WriteFile(path, []byte(tt.content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := Load(Source{Path: path}); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %q", tt.name, err, tt.want)
		}
	}
	path := dir + "/utf16.yaml"
	if err := os.WriteFile(path, []byte("\xff\xfe"+utf16("node: { id: 7 }\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	if cfg, err := Load(Source{Path: path}); err != nil || cfg.Node.ID != 7 {
		t.Errorf("UTF-16 with a byte order mark: got node %d, %v, want 7", cfg.Node.ID, err)
	}
}

// A node without settings looks healthy and starts a new cluster, so a file that sets nothing is not ignored.
func TestFileWithoutSettings(t *testing.T) {
	tests := []struct {
		name, content string
		env           []string
		warns         bool
	}{
		{"comments", "# node:\n#   id: 7\n", nil, true},
		{"a section without keys", "node:\n", nil, true},
		{"empty, settings in the environment", "", []string{"QUORATE_NODE__DATA_DIR=x"}, true},
		{"one setting", "node: { id: 1 }\n", nil, false},
	}
	for _, tt := range tests {
		path := t.TempDir() + "/quorate.yaml"
		if err := os.WriteFile(path, []byte(tt.content), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, err := Load(Source{Path: path, Env: tt.env})
		if err != nil {
			t.Errorf("%s: %v", tt.name, err)
		}
		if warns := strings.Contains(strings.Join(cfg.Warnings, "\n"), "sets nothing"); warns != tt.warns {
			t.Errorf("%s: got warnings %q, want one: %t", tt.name, cfg.Warnings, tt.warns)
		}
	}
}

// Templates leave empty documents after the one with the settings.
func TestEmptyDocuments(t *testing.T) {
	path := t.TempDir() + "/quorate.yaml"
	if err := os.WriteFile(path, []byte("---\nnode: { id: 7 }\n---\n# nothing\n---\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if cfg, err := Load(Source{Path: path}); err != nil || cfg.Node.ID != 7 {
		t.Errorf("got node %d, %v, want 7", cfg.Node.ID, err)
	}
}

// Only a shell expands ~ and variables in a path.
func TestShellSyntaxInPaths(t *testing.T) {
	path := t.TempDir() + "/quorate.yaml"
	for dir, warns := range map[string]bool{"~/data": true, "${HOME}/data": true, "data/~": false} {
		if err := os.WriteFile(path, []byte("node: { data_dir: \""+dir+"\" }\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if cfg, err := Load(Source{Path: path}); err != nil || len(cfg.Warnings) > 0 != warns {
			t.Errorf("%s: got warnings %q, %v, want one: %t", dir, cfg.Warnings, err, warns)
		}
	}
}

// Syntax errors are reported with their line.
func TestSyntaxErrors(t *testing.T) {
	path := t.TempDir() + "/quorate.yaml"
	for content, want := range map[string]string{
		"node:\n\tid: 1\n":                  "2:1: is not YAML: found character that cannot start any token (expected UTF-8, indented with plain spaces)",
		"node:\n  id: 1\n\u00a0rack: x\n":   `unknown key "\u00a0rack"`,
		"```yaml\nnode: { id: 1 }\n```\n":   "1:1: is not YAML: found character",
		"node: { id: 1 }\nlog: { level: \n": "is not YAML: ",
		"node: { id: ${NODE_ID} }\n":        "1:1: is not YAML: did not find",
		"node: { id: 1 }\n---\nnode: {}\n":  "3:1: has a second YAML document",
		"node: { id: 1 }\n---\nnode: }\n":   "3:1: is not YAML: did not find",
		"node:\n  id: 1\n  rack: 'it's'\n":  "2:1: is not YAML: did not find",
		"node:\n  id: 1\n   rack: x\n":      "3:1: is not YAML: mapping values are not allowed",
		"node:\n  id: *n\n":                 "is not YAML: unknown anchor 'n'",
	} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(Source{Path: path}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", content, err, want)
		}
	}
}
