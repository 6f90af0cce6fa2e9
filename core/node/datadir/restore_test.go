package datadir_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/must"
)

// A switch that was interrupted after any number of its renames is finished by committing it again, and
// the node does not start before that.
func TestInterruptedSwitch(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "solo"}
	s := datadir.Switch{
		Incarnation: "next", Kept: "solo.before", Replica: datadir.Replica{ID: 4, Origin: datadir.Joined, State: datadir.ReplicaSettled},
		Moves: []datadir.Move{{From: "t-0", To: "t-0.new-stray"}, {From: "t-0.old-stray", To: "t-0"}},
	}
	renames := slices.Concat(s.Moves, []datadir.Move{{From: "consensus/solo", To: "consensus/solo.before"}, {From: "consensus/solo.restore", To: "consensus/solo"}})
	for done := range len(renames) + 1 {
		dir := t.TempDir()
		r, err := datadir.OpenForRestore(dir, id, false)
		must.NoError(t, err)
		for _, m := range renames {
			must.NoError(t, os.MkdirAll(filepath.Join(dir, m.From), 0o700))
			must.NoError(t, os.WriteFile(filepath.Join(dir, m.From, "origin"), []byte(m.From), 0o600))
		}
		must.NoError(t, r.Prepare(s))
		must.NoError(t, r.Close())
		for _, m := range renames[:done] {
			must.NoError(t, os.Rename(filepath.Join(dir, m.From), filepath.Join(dir, m.To)))
		}
		if _, err := datadir.Open(dir, id); err == nil || !strings.Contains(err.Error(), "in the middle of a restore") {
			t.Errorf("start after %d renames: got %v, want a refusal", done, err)
		}

		r, err = datadir.OpenForRestore(dir, id, false)
		must.NoError(t, err)
		pending, err := r.Pending()
		must.NoError(t, err)
		must.NoError(t, r.Commit(*pending))
		must.NoError(t, r.Close())
		for _, m := range renames {
			if got, err := os.ReadFile(filepath.Join(dir, m.To, "origin")); string(got) != m.From {
				t.Errorf("after %d renames: %s was %q, want %q: %v", done, m.To, got, m.From, err)
			}
		}
		restored := id
		restored.Incarnation = s.Incarnation
		must.NoError(t, datadir.Check(dir, restored))
		if got, err := datadir.ReplicaOf(dir, id); got != s.Replica {
			t.Errorf("after %d renames: got replica %+v, %v", done, got, err)
		}
	}
}

// A restore that also changes the backend may be interrupted before or after the new backend is recorded.
func TestInterruptedSwitchToAnotherBackend(t *testing.T) {
	old, next := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "old"}, datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "new"}
	s := datadir.Switch{
		Incarnation: "next", Kept: "old.before", From: "old", To: "new", Committed: true,
		Replica: datadir.Replica{ID: 1, Origin: datadir.Bootstrapped, State: datadir.ReplicaSettled},
	}
	dir := t.TempDir()
	for _, name := range []string{"old", "old.restore", "new", "new.restore"} { // the last two are left over
		put(t, filepath.Join(dir, "consensus", name, "log"), name)
	}
	for _, recorded := range []datadir.Identity{old, next} {
		r, err := datadir.OpenForRestore(dir, recorded, false)
		must.NoError(t, err)
		must.NoError(t, r.Commit(s))
		must.NoError(t, r.Close())
		must.NoError(t, datadir.Check(dir, next))
		markers, err := filepath.Glob(filepath.Join(dir, "consensus", "*.restored"))
		must.NoError(t, err)
		if log, kept := content(t, filepath.Join(dir, "consensus", "new", "log")), content(t, filepath.Join(dir, "consensus", "old.before", "log")); log != "old.restore" || kept != "old" || len(markers) > 0 {
			t.Errorf("from %s: the log is %s, %s is kept, and %v are left", recorded.Backend, log, kept, markers)
		}
	}
}

// A restore may be abandoned once it is prepared, and its commit may be repeated.
func TestOnlyACommitReplacesTheCopyAndTheDefinitions(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "external"}
	s := datadir.Switch{
		Incarnation: "next", Kept: "external.before", Redefined: true,
		Replica: datadir.Replica{ID: 1, Origin: datadir.Bootstrapped, State: datadir.ReplicaSettled},
	}
	dir := t.TempDir()
	put(t, datadir.MetadataCopyOf(dir), "former")
	put(t, datadir.DefinitionsOf(dir), "the dead plugin")
	r, err := datadir.OpenForRestore(dir, id, false)
	must.NoError(t, err)
	defer r.Close()

	must.NoError(t, r.StageCopy([]byte("abandoned")), r.Prepare(s), r.Abandon())
	copies, err := filepath.Glob(datadir.MetadataCopyOf(dir) + "*")
	must.NoError(t, err)
	if len(copies) != 1 || content(t, copies[0]) != "former" || content(t, datadir.DefinitionsOf(dir)) != "the dead plugin" {
		t.Errorf("an abandoned restore has changed the directory, which has the copies %q", copies)
	}

	must.NoError(t, r.StageCopy([]byte("restored")), r.Commit(s), r.Commit(s))
	if got := content(t, datadir.MetadataCopyOf(dir)); got != "restored" {
		t.Errorf("the copy is %q", got)
	}
	if _, err := os.Stat(datadir.DefinitionsOf(dir)); err == nil {
		t.Error("the directory still defines the former plugin, which a start would prefer")
	}
}
