package datadir_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/must"
)

// Partitions need a log beside them only once a promoted observer has opened one.
func TestPartitionsWithoutALog(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 3, Backend: "etcd-raft"}
	for state, starts := range map[datadir.ReplicaState]bool{datadir.ReplicaObserver: true, datadir.ReplicaAdded: true, datadir.ReplicaLearner: false} {
		dir := t.TempDir()
		d, err := datadir.Open(dir, id)
		must.NoError(t, err)
		must.NoError(t, d.SetReplica(datadir.Replica{ID: 7, Origin: datadir.Joined, State: state}))
		must.NoError(t, os.Mkdir(filepath.Join(dir, "orders-0"), 0o700))
		must.NoError(t, os.WriteFile(filepath.Join(dir, "orders-0", "partition.metadata"), []byte("version: 0\ntopic_id: -wIDAAAAAAAAAAAAAAAAAA"), 0o600))
		if has, err := d.HasPartitions(); !has || err != nil {
			t.Errorf("has partitions: got %t, %v", has, err)
		}
		must.NoError(t, d.Close())
		if err := datadir.Check(dir, id); (err == nil) != starts {
			t.Errorf("in the state %s: got %v, want a start: %t", state, err, starts)
		}
	}
}

func TestNewReplicaTakesTheClustersIncarnation(t *testing.T) {
	added := datadir.Replica{ID: 7, Origin: datadir.Joined, State: datadir.ReplicaAdded}
	for configured, want := range map[string]string{"": "theirs", "theirs": "theirs", "another": "another"} {
		dir := t.TempDir()
		d, err := datadir.Open(dir, datadir.Identity{ClusterID: "prod", NodeID: 3, Backend: "etcd-raft", Incarnation: configured})
		must.NoError(t, err)
		if err := d.SetNewReplica(added, "theirs"); (err == nil) != (want == "theirs") {
			t.Errorf("with consensus/incarnation %q: got %v", configured, err)
		}
		must.NoError(t, d.SetReplica(added.Opened()))
		if got, err := datadir.IncarnationOf(dir, ""); got != want || err != nil {
			t.Errorf("with consensus/incarnation %q: the directory has %q, %v, want %q", configured, got, err, want)
		}
		must.NoError(t, d.Close())
	}
}
