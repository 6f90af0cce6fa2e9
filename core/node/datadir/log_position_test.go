package datadir_test

import (
	"os"
	"testing"

	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/must"
)

func TestPositionOfAnEmptiedLogIsRemoved(t *testing.T) {
	d, err := datadir.Open(t.TempDir(), datadir.Identity{ClusterID: "prod", NodeID: 3, Backend: "etcd-raft"})
	must.NoError(t, err)
	defer d.Close()
	must.NoError(t, d.SetReplica(datadir.Replica{ID: 3, Origin: datadir.Bootstrapped, State: datadir.ReplicaSettled}))
	dir, err := d.LogDirInUse()
	must.NoError(t, err)
	must.NoError(t, os.MkdirAll(dir, 0o700))
	must.NoError(t, datadir.LogPosition{Dir: d}.Write(5))
	_, err = d.SetAsideLogs()
	must.NoError(t, err)
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("got %v, %v; want an empty directory", left, err)
	}
}
