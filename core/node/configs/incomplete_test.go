package configs

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/slow"
)

// versions returns a function that writes and loads a version of one file.
func versions(t *testing.T) func(content string) (Config, error) {
	path := filepath.Join(t.TempDir(), "node.yaml")
	return func(content string) (Config, error) {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return Load(Source{Path: path})
	}
}

func shellSection(name string) string {
	return "    " + name + ":\n      external:\n        path: /bin/sh\n        sha256: " + strings.Repeat("a", 64) + "\n"
}

//test:omit race portable flakes
func TestFileCutAtAnyByteChangesNoBackend(t *testing.T) {
	slow.Test(t)
	const head, tail = "node:\n  id: 1\nconsensus:\n", "admin:\n  bind: 127.0.0.1:9645\n"
	plugins := "  backends:\n" + shellSection("raft") + shellSection("raft-2")
	for _, tt := range []struct{ name, file, from, to string }{
		{"rewritten", head + "  backend: hashicorp-raft\n" + tail, "", ""},
		{"a switch", head + "  backend: solo\n" + tail, "solo", "hashicorp-raft\n  options:\n    log_store: seglog"},
		{"a switch from the default", head + tail, head, head + "  backend: solo\n"},
		{"a name begins with another", head + plugins + "  backend: raft-2\n", "", ""},
		{"a switch to such a name", head + plugins + "  backend: solo\n", "solo", "raft-2"},
		{"plugins for topics", head + "  backend: solo\n" + plugins + tail, "", ""},
		{"arguments choose the plugin", head + "  backend: raft-2\n" + plugins + "        args: [other]\n", "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			read := versions(t)
			started, err := read(tt.file)
			if err != nil {
				t.Fatal(err)
			}
			r, next := NewReadings(started), strings.Replace(tt.file, tt.from, tt.to, 1)
			for n := range len(next) + 1 {
				fresh, err := read(next[:n])
				if err == nil {
					err = r.Admit(fresh, started.Consensus.Backend)
				}
				switch complete := n >= len(next)-1; {
				case complete && err != nil:
					t.Errorf("the complete file is refused: %v", err)
				case !complete && err == nil && (fresh.Consensus.Backend != started.Consensus.Backend || slices.ContainsFunc(Changed(started, fresh), definesBackend)):
					t.Fatalf("this changes %v:\n%s", Changed(started, fresh), next[:n])
				}
			}
		})
	}
}

func TestOrdinaryEditsAreAdmitted(t *testing.T) {
	const solo, other = "consensus:\n  backend: solo\n", "consensus:\n  backend: hashicorp-raft\n"
	for name, files := range map[string][2]string{
		"no final line break":             {solo, strings.TrimSpace(other)},
		"a switch is withdrawn":           {"node:\n  id: 1\n" + solo, "node:\n  id: 1\n"},
		"a key before the end is removed": {"node:\n  rack: a\n" + solo, other},
		"the last key is removed":         {solo + "node:\n  rack: a\n", solo},
		"the old options are removed":     {other + "  options:\n    log_store: seglog\n", solo},
		"the old section is removed":      {"consensus:\n  backend: raft\n  backends:\n" + shellSection("raft"), solo},
	} {
		read := versions(t)
		started, err := read(files[0])
		if err != nil {
			t.Fatal(err)
		}
		fresh, err := read(files[1])
		if err == nil {
			err = NewReadings(started).Admit(fresh, "etcd-raft")
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
