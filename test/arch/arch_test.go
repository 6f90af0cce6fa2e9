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

func TestImports(t *testing.T) {
	for _, tt := range []struct {
		from, to string
		test     bool
		want     string // part of the reason; empty if the import is allowed
	}{
		{"core/replication/replica", "core/storage/wal", false, ""},
		{"core/storage/wal", "core/replication/replica", false, "core/replication is above core/storage"},
		{"core/storage/wal", "core/replication/replica", true, ""},
		{"core/replication/replica", "core/replication/partitiondirs", false, ""},
		{"core/replication/partitiondirs", "core/replication/replica", true, "how its partition is replicated"},
		{"core/adminclient/health", "core/cluster/acl", false, "what a broker tells a client"},
		{"core/storage/quarantine", "core/adminclient", false, "above"},
		{"core/coordinator/group", "core/adminclient/clienterror", false, "above"},
		{"core/broker", "core/kafka/api", false, ""},
		{"core/kafka/api", "core/broker", false, "above"},
		{"core/broker", "core/node/configs", false, "above"},
		{"core/node", "cmd/internal/cli", false, "above"},
		{"cmd/quorate", "test/bench", false, "above"},
		{"cmd/quorate", "cmd/quorate/topic", false, ""},
		{"cmd/quorate/topic", "cmd/quorate/group", false, "each other"},
		{"plugins/etcdraft", "plugins/hashicorpraft", false, "each other"},
		{"core/ops/console/topics", "core/ops/console/frame", false, ""},
		{"plugins/etcdraft", "core/cluster/metadata", true, "opaque"},
		{"plugins/etcdraft", "consensus/host", false, "only the contract"},
		{"core/cluster/controller", "consensus", false, ""},
		{"core/cluster/controller", "consensus/host", false, "no backend"},
		{"core/node", "consensus/host", false, ""},
		{"consensus", "google.golang.org/grpc", true, "how a plugin is reached"},
		{"core/kafka/api", "core/storage/log", false, "bypass"},
		{"core/cluster/metadata", "github.com/twmb/franz-go/pkg/kmsg", false, "shape of a request"},
		{"core/node/metadatarecovery", "github.com/spf13/cobra", false, "belong to cmd"},
		{"core/kafka/api", "net/http", false, ""},
	} {
		got := whyForbidden(Import{From: tt.from, To: tt.to, Test: tt.test})
		if !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s importing %s: got %q, want %q", tt.from, tt.to, got, tt.want)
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
	write(t, filepath.Join(root, "core/misc/misc.go"), "package misc\n")
	tree, err := Read(root)
	if err != nil {
		t.Fatal(err)
	}
	got := strings.Join(Check(tree), "\n")
	for _, want := range []string{"core/storage/wal must not import core/kafka/api", "core/storage/wal: 0 package comments", "core/misc is in none"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
	if strings.Contains(got, "elsewhere") || strings.Contains(got, "\ncore/kafka/api: ") {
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
