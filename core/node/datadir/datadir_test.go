package datadir_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/test/must"
)

func TestDataDir(t *testing.T) {
	mine := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "etcd-raft"}
	tests := []struct {
		name string
		id   datadir.Identity
		want string // in the error; empty: none
	}{
		{"the same node again", mine, ""},
		{"another cluster", datadir.Identity{ClusterID: "test", NodeID: 1, Backend: "etcd-raft"}, `belongs to cluster "prod" according to meta.properties, but cluster/id is "test"`},
		{"another node", datadir.Identity{ClusterID: "prod", NodeID: 2, Backend: "etcd-raft"}, `belongs to node "1" according to meta.properties, but node/id is "2"`},
		{"another backend", datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "hashicorp-raft"}, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			first, err := datadir.Open(dir, mine)
			must.NoError(t, err)
			must.NoError(t, first.Close())
			if err := datadir.Check(dir, tt.id); (err == nil) != (tt.want == "") {
				t.Errorf("check: got %v, want %q", err, tt.want)
			}
			again, err := datadir.Open(dir, tt.id)
			if tt.want == "" {
				must.NoError(t, err)
				must.NoError(t, again.Close())
				return
			}
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
		})
	}
}

// TestNewerDataDir gives a node the data directory of a later version.
func TestNewerDataDir(t *testing.T) {
	id, dir := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "solo"}, t.TempDir()
	d, err := datadir.Open(dir, id)
	must.NoError(t, err)
	must.NoError(t, d.Close())
	name := filepath.Join(dir, "meta.properties")
	content, err := os.ReadFile(name)
	must.NoError(t, err)
	must.NoError(t, os.WriteFile(name, []byte(strings.Replace(string(content), "version=1\n", "version=3\n", 1)), 0o600))
	_, err = datadir.Open(dir, id)
	if newer, ok := errors.AsType[*wal.VersionError](err); !ok || newer.Version != 3 {
		t.Errorf("got %v, want a VersionError for version 3", err)
	}
}

func TestDataDirInUse(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "solo"}
	dir := t.TempDir()
	held, err := datadir.Open(dir, id)
	must.NoError(t, err)
	defer held.Close()
	if err := datadir.Check(dir, id); err == nil || !strings.Contains(err.Error(), "in use by another quorate process") {
		t.Errorf("check: got %v, want an error that says it is in use", err)
	}
	if _, err := datadir.Open(dir, id); err == nil || !strings.Contains(err.Error(), "in use by another quorate process") {
		t.Errorf("got %v, want an error that says it is in use", err)
	}
}

// Checking a directory creates no files, whatever it contains.
func TestCheckLeavesNoTrace(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "solo"}
	dir := filepath.Join(t.TempDir(), "not", "yet")
	must.NoError(t, datadir.Check(dir, id))
	if _, err := os.Stat(dir); err == nil {
		t.Errorf("Check created %s", dir)
	}
	d, err := datadir.Open(dir, id)
	must.NoError(t, err)
	must.NoError(t, d.Close())
	must.NoError(t, os.Remove(filepath.Join(dir, ".lock")))
	must.NoError(t, datadir.Check(dir, id))
}

// Without their metadata log, partitions would be treated as deleted and removed.
func TestDataDirLostItsMetadata(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "solo"}
	tests := []struct {
		name  string
		files []string
		owned bool // the directory has a recorded owner
		want  bool // an error
	}{
		{"new", nil, false, false},
		{"owned and empty, as after a crash at the first start", nil, true, false},
		{"partitions and their metadata", []string{"orders-0/partition.metadata", "consensus/solo/META.json"}, true, false},
		{"partitions and an empty consensus directory", []string{"orders-0/partition.metadata", "consensus/other/META.json"}, true, true},
		{"partitions only", []string{"orders-0/partition.metadata"}, true, true},
		{"partitions without an owner", []string{"orders-0/partition.metadata"}, false, true},
		{"directories that are not partitions", []string{"lost+found/x", "run/x"}, true, false},
		{"copies that are not named like partitions", []string{"orders-0.bak/partition.metadata", ".snapshot/partition.metadata"}, false, false},
		{"a lost+found whose contents cannot be read", []string{"lost+found/partition.metadata/x"}, false, false},
		{"partitions and a fresh volume for the log", []string{"orders-0/partition.metadata", "consensus/solo/lost+found/x"}, true, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			if tt.owned {
				d, err := datadir.Open(dir, id)
				must.NoError(t, err)
				must.NoError(t, d.Close())
			}
			for _, name := range tt.files {
				must.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
				must.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("version: 0\ntopic_id: -wIDAAAAAAAAAAAAAAAAAA"), 0o600))
			}
			d, err := datadir.Open(dir, id)
			if err == nil {
				must.NoError(t, d.Close())
			}
			if (err != nil) != tt.want || tt.want && !strings.Contains(err.Error(), "has partitions but no metadata log") {
				t.Errorf("open: got %v, want an error: %t", err, tt.want)
			}
			if err := datadir.Check(dir, id); tt.owned && (err != nil) != tt.want {
				t.Errorf("check: got %v, want an error: %t", err, tt.want)
			}
		})
	}
}

// A command meant for an existing node does not initialize an unowned directory.
func TestOpenExisting(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "solo"}
	dir := t.TempDir()
	if _, err := datadir.OpenExisting(dir, id); err == nil || !strings.Contains(err.Error(), "does not belong to a node yet") {
		t.Errorf("got %v, want an error that says it belongs to no node", err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left %v behind, %v", left, err)
	}
	made, err := datadir.Open(dir, id)
	must.NoError(t, err)
	must.NoError(t, made.Close())
	own, err := datadir.OpenExisting(dir, id)
	must.NoError(t, err)
	must.NoError(t, own.Close())
}

// A start that changes nothing writes nothing: it must succeed on a full disk.
func TestDataDirRecordsItsOwnerOnce(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "solo"}
	dir := t.TempDir()
	start := func(state datadir.ReplicaState) fs.FileInfo {
		d, err := datadir.Open(dir, id)
		must.NoError(t, err)
		defer d.Close()
		must.NoError(t, d.SetReplica(datadir.Replica{ID: 1, Origin: datadir.Bootstrapped, State: state}))
		info, err := os.Stat(filepath.Join(dir, "meta.properties"))
		must.NoError(t, err)
		return info
	}
	first := start(datadir.ReplicaSettled)
	if again := start(datadir.ReplicaSettled); !os.SameFile(first, again) {
		t.Error("meta.properties was written again")
	}
	start(datadir.ReplicaNew)
	if r, err := datadir.ReplicaOf(dir, id); err != nil || r.State != datadir.ReplicaNew {
		t.Errorf("got %+v, %v, want the new state", r, err)
	}
}
