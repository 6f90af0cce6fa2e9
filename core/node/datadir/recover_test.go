package datadir_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/must"
)

// recoverable returns a data directory with a partition and a log.
func recoverable(t *testing.T, id datadir.Identity) string {
	t.Helper()
	dir := t.TempDir()
	d, err := datadir.Open(dir, id)
	must.NoError(t, err)
	must.NoError(t, d.Close())
	put(t, filepath.Join(dir, "orders-0", "partition.metadata"), "version: 0\ntopic_id: -wIDAAAAAAAAAAAAAAAAAA")
	put(t, filepath.Join(dir, "consensus", id.Backend, "log"), "old")
	return dir
}

func put(t *testing.T, path, content string) {
	t.Helper()
	must.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must.NoError(t, os.WriteFile(path, []byte(content), 0o600))
}

func content(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	must.NoError(t, err)
	return string(b)
}

func TestRecovery(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "etcd-raft"}
	dir := recoverable(t, id)
	for _, incarnation := range []string{"one", "two"} { // a cluster can be recovered twice
		r, finished, err := datadir.OpenForRecovery(dir, id)
		must.NoError(t, err)
		if finished != "" {
			t.Errorf("an interrupted recovery was found: %q", finished)
		}
		before := content(t, filepath.Join(r.LogDir(), "log"))
		fresh, err := r.NewLogDir()
		must.NoError(t, err)
		put(t, filepath.Join(fresh, "rubbish"), "of an attempt that failed")
		fresh, err = r.NewLogDir()
		must.NoError(t, err)
		put(t, filepath.Join(fresh, "log"), incarnation)
		kept, err := r.Complete(incarnation)
		must.NoError(t, err)
		must.NoError(t, r.Close())
		if got := content(t, filepath.Join(kept, "log")); got != before {
			t.Errorf("kept %q, want %q", got, before)
		}
		if got := content(t, filepath.Join(r.LogDir(), "log")); got != incarnation {
			t.Errorf("the log is %q, want %q", got, incarnation)
		}
		if _, err := os.Stat(filepath.Join(r.LogDir(), "rubbish")); err == nil {
			t.Error("leftovers of an earlier attempt remain")
		}
		if got, err := datadir.IncarnationOf(dir, "other"); err != nil || got != incarnation {
			t.Errorf("got incarnation %q, %v; want %q", got, err, incarnation)
		}
		must.NoError(t, datadir.Check(dir, id))
	}
	id.Incarnation = "one"
	if err := datadir.Check(dir, id); err == nil || !strings.Contains(err.Error(), `belongs to incarnation "two" of the cluster, but consensus/incarnation is "one"`) {
		t.Errorf("another incarnation: %v", err)
	}
}

// If a recovery is interrupted after the new log is complete, the node refuses to start and the next recovery finishes
// the job.
func TestRecoveryInterrupted(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "etcd-raft"}
	steps := []struct {
		name string
		do   func(log string) error
	}{
		{"before the old log was moved", func(string) error { return nil }},
		{"before the new log was in place", func(log string) error { return os.Rename(log, log+".before-1") }},
		{"before meta.properties is written", func(log string) error {
			if err := os.Rename(log, log+".before-1"); err != nil {
				return err
			}
			return os.Rename(log+".recovery", log)
		}},
	}
	for _, tt := range steps {
		t.Run(tt.name, func(t *testing.T) {
			dir := recoverable(t, id)
			log := filepath.Join(dir, "consensus", id.Backend)
			put(t, log+".recovery/log", "new")
			put(t, log+".recovered", "abc\n")
			must.NoError(t, tt.do(log))
			if err := datadir.Check(dir, id); err == nil || !strings.Contains(err.Error(), "in the middle of a recovery") {
				t.Errorf("Check: got %v, want an error about the unfinished recovery", err)
			}
			r, finished, err := datadir.OpenForRecovery(dir, id)
			must.NoError(t, err)
			must.NoError(t, r.Close())
			if got := content(t, filepath.Join(log, "log")); finished != "abc" || got != "new" {
				t.Errorf("got incarnation %q and log %q, want abc and new", finished, got)
			}
			must.NoError(t, datadir.Check(dir, id))
		})
	}
}

// A recovery that is abandoned before the new log is complete changes nothing.
func TestAbandonedRecovery(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "etcd-raft"}
	dir := recoverable(t, id)
	r, _, err := datadir.OpenForRecovery(dir, id)
	must.NoError(t, err)
	fresh, err := r.NewLogDir()
	must.NoError(t, err)
	put(t, filepath.Join(fresh, "log"), "half")
	must.NoError(t, r.Close())
	d, err := datadir.Open(dir, id)
	must.NoError(t, err)
	must.NoError(t, d.Close())
	if got := content(t, filepath.Join(dir, "consensus", id.Backend, "log")); got != "old" {
		t.Errorf("got log %q, want old", got)
	}
}
