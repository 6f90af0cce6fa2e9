package arch

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRepository(t *testing.T) {
	tree, err := Read("../..")
	if err != nil {
		t.Fatal(err)
	}
	if len(tree.Packages) < 10 {
		t.Fatalf("found %d packages; is this the root of the module?", len(tree.Packages))
	}
	for _, v := range Check(tree) {
		t.Error(v)
	}
}

// Every rule forbids its own example, and names the reason.
func TestRulesFail(t *testing.T) {
	for _, r := range Rules {
		t.Run(r.Name, func(t *testing.T) {
			tree := Tree{Imports: []Import{{From: r.Example[0], To: r.Example[1], Where: "example.go:1"}}}
			got := strings.Join(Check(tree), "\n")
			if !strings.Contains(got, r.Because) {
				t.Errorf("%s importing %s: got %q, want a violation that says %q", r.Example[0], r.Example[1], got, r.Because)
			}
		})
	}
}

func TestLayers(t *testing.T) {
	tests := []struct {
		from, to string
		want     bool
	}{
		{"core/replication/replica", "core/storage/wal", false},
		{"core/storage/wal", "core/replication/replica", true},
		{"core/storage/wal", "core/storage/log", true},
		{"core/storage/log/producer", "core/storage/log", true},
		{"core/storage/log", "core/cluster/metadata", true}, // packages in one layer may not import each other
		{"core", "core/kafka/api", false},
		{"core/kafka/api", "core", true},
		{"plugins/solo", "consensus/sdk", false},
		{"plugins/solo", "consensus", false},
		{"consensus/sdk", "plugins/solo", true},
		{"plugins/etcdraft", "consensus/sdk/seglog", false},
		{"plugins/etcdraft", "plugins/hashicorpraft", true},
		{"cmd/quorate", "core", false},
		{"cmd/quorate", "cmd/quorate/topic", false},
		{"cmd/quorate/topic", "cmd/quorate/group", true},
		{"cmd/internal/server", "cmd/internal/kafka", true},
		{"core/ops/admin", "core/view/health", false},
		{"configs", "cmd/quorate", true},
		{"test/cluster", "cmd/quorate", false},
		{"core/kafka/api", "net/http", false},
	}
	for _, tt := range tests {
		if got := breaksLayering(tt.from, tt.to); got != tt.want {
			t.Errorf("breaksLayering(%s, %s) = %v, want %v", tt.from, tt.to, got, tt.want)
		}
	}
}

// A tree on disk with one violation of each kind is read and reported.
func TestReadsTheTree(t *testing.T) {
	root := t.TempDir()
	write(t, filepath.Join(root, "core/storage/wal/wal.go"), "package wal\n\nimport _ \""+Module+"/core/kafka/api\"\n")
	write(t, filepath.Join(root, "core/kafka/api/api.go"), "// Package api is commented.\npackage api\n")
	write(t, filepath.Join(root, "elsewhere/go.mod"), "module x\n")
	write(t, filepath.Join(root, "elsewhere/x.go"), "package x\n")
	tree, err := Read(root)
	if err != nil {
		t.Fatal(err)
	}
	got := strings.Join(Check(tree), "\n")
	for _, want := range []string{"core/storage/wal must not import core/kafka/api", "core/storage/wal: 0 package comments"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
	if strings.Contains(got, "elsewhere") || strings.Contains(got, "core/kafka/api: ") {
		t.Errorf("got %q, want nothing about elsewhere or core/kafka/api", got)
	}
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}
