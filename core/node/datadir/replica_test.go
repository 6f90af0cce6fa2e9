package datadir_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/must"
)

// A data directory's contents determine how its log is opened and whether the node may join.
func TestReplicaOf(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 3, Backend: "etcd-raft"}
	joined := datadir.Replica{ID: 7, Origin: datadir.Joined, State: datadir.ReplicaAdded}
	first := datadir.Replica{ID: 3, Origin: datadir.Bootstrapped, State: datadir.ReplicaNew}
	tests := []struct {
		name    string
		set     []datadir.Replica
		oldLog  bool // a log exists from before replica ids were recorded
		want    datadir.Replica
		mode    consensus.OpenMode
		mayJoin bool
	}{
		{name: "undecided", mode: consensus.OpenRecover, mayJoin: true},
		{name: "bootstrapping", set: []datadir.Replica{first}, want: first, mode: consensus.OpenBootstrap},
		{name: "bootstrapped", set: []datadir.Replica{first, first.Opened()}, want: datadir.Replica{ID: 3, Origin: datadir.Bootstrapped, State: datadir.ReplicaSettled}, mode: consensus.OpenRecover},
		{name: "written by an older version", oldLog: true, want: first, mode: consensus.OpenBootstrap},
		{name: "added but not started", set: []datadir.Replica{joined}, want: joined, mode: consensus.OpenJoin, mayJoin: true},
		{name: "has joined", set: []datadir.Replica{joined, joined.Opened()}, want: datadir.Replica{ID: 7, Origin: datadir.Joined, State: datadir.ReplicaLearner}, mode: consensus.OpenRecover, mayJoin: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			d, err := datadir.Open(dir, id)
			must.NoError(t, err)
			if tt.oldLog {
				must.NoError(t, os.MkdirAll(filepath.Join(dir, "consensus", "etcd-raft", "log"), 0o700))
			}
			for _, r := range tt.set {
				must.NoError(t, d.SetReplica(r))
			}
			must.NoError(t, d.Close())
			again, err := datadir.Open(dir, id) // reopening preserves the replica
			must.NoError(t, err)
			must.NoError(t, again.Close())
			got, err := datadir.ReplicaOf(dir, id)
			must.NoError(t, err)
			if got != tt.want || got.OpenMode() != tt.mode {
				t.Errorf("got %+v, mode %d, want %+v, %d", got, got.OpenMode(), tt.want, tt.mode)
			}
			err = datadir.CheckJoin(dir, id)
			if (err == nil) != tt.mayJoin || err != nil && !strings.Contains(err.Error(), "as replica 3, but cluster/join is true") {
				t.Errorf("join: got %v, want an error: %t", err, !tt.mayJoin)
			}
		})
	}
}

func TestReplicaOfDamaged(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 3, Backend: "solo"}
	dir := t.TempDir()
	must.NoError(t, os.WriteFile(filepath.Join(dir, "meta.properties"), []byte("quorate.replica.id=7\nquorate.replica.origin=join\nquorate.replica.state=\n"), 0o600))
	if r, err := datadir.ReplicaOf(dir, id); err == nil {
		t.Errorf("got %+v, want an error", r)
	}
	d, err := datadir.Open(t.TempDir(), id)
	must.NoError(t, err)
	defer d.Close()
	if err := d.SetReplica(datadir.Replica{ID: 0, Origin: datadir.Joined, State: datadir.ReplicaAdded}); err == nil {
		t.Error("replica 0 was recorded")
	}
}
