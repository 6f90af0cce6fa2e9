package replica

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/core/cluster/election"
)

func TestLossRisksAtStartup(t *testing.T) {
	// restore returns a change that puts back a part of the copy that was taken while the broker ran.
	restore := func(name string) func(dir, old string) error {
		return func(dir, old string) error {
			return errors.Join(os.RemoveAll(filepath.Join(dir, name)), os.Rename(filepath.Join(old, name), filepath.Join(dir, name)))
		}
	}
	tests := []struct {
		name, sync string
		recorded   bool // the controller has the last disk epoch
		change     func(dir, old string) error
		want       election.LossRisk
	}{
		{"a clean stop", "os", true, func(_, _ string) error { return nil }, election.None},
		{"a crash", "always", false, restore(stateFile), election.Crashed},
		{"a crash without syncs", "os", false, restore(stateFile), election.Unsynced},
		{"a crash and no commit log", "always", false, func(dir, old string) error {
			return errors.Join(restore(stateFile)(dir, old), os.Remove(filepath.Join(dir, "commit-log")), os.RemoveAll(filepath.Join(dir, "wal")))
		}, election.Unsynced},
		{"an older disk epoch", "always", true, restore(stateFile), election.RolledBack},
		{"a damaged file", "always", true, func(dir, _ string) error { return os.Truncate(filepath.Join(dir, stateFile), 9) }, election.RolledBack},
		{"a missing partition", "always", true, func(dir, _ string) error { return os.RemoveAll(filepath.Join(dir, "t-0")) }, election.Truncated},
		{"an older partition", "os", true, restore("t-0"), election.Truncated},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			c := testCluster(t, 1, nil)
			id, n, old := c.topic("t", 1, []int32{1}, "durability.sync", tt.sync), c.nodes[1], t.TempDir()
			n.m.RaiseDiskEpoch()
			state, err := os.ReadFile(filepath.Join(n.dir, stateFile))
			if err := errors.Join(err, os.WriteFile(filepath.Join(old, stateFile), state, 0o600), os.Mkdir(filepath.Join(old, "t-0"), 0o700)); err != nil {
				t.Fatal(err)
			}
			c.mustProduce(c.on(1, id), AcksAll, "a", "b")
			n.halt()
			c.fence(1)
			if tt.recorded {
				n.diskEpoch = n.m.DiskEpoch()
			}
			if err := tt.change(n.dir, old); err != nil {
				t.Fatal(err)
			}
			start := func(want election.LossRisk) {
				t.Helper()
				c.start(1)
				if entry, ok := c.on(1, id).electionEntry(); !ok || entry.LossRisk != want {
					t.Fatalf("got %+v, want a replica that is %v", entry, want)
				}
			}
			start(tt.want)
			n.halt()
			start(tt.want) // a clean stop proves nothing
			c.elect(id, 1)
			n.halt()
			c.fence(1)
			start(election.None)
		})
	}
}
