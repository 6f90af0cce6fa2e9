package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"testing"
)

// storeTopics gives a data directory a backend's data for topics.
func storeTopics(t *testing.T, path, backend string) TopicsDir {
	t.Helper()
	dir, err := TopicsDirOf(path, backend)
	if err == nil {
		err = dir.Create()
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(dir.Data(), "log"), []byte("records"), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func wantTopicBackends(t *testing.T, path string, want ...string) {
	t.Helper()
	if got, err := TopicBackendsOf(path); err != nil || !slices.Equal(got, want) {
		t.Errorf("got data for topics of %v, %v; want %v", got, err, want)
	}
}

func TestDiscardTopics(t *testing.T) {
	path, elsewhere := t.TempDir(), t.TempDir()
	wantTopicBackends(t, path)
	plain := storeTopics(t, path, "a")
	if err := os.Symlink(elsewhere, logPath(path, "b@topics")); err != nil {
		t.Fatal(err)
	}
	wantTopicBackends(t, path, "a")
	linked := storeTopics(t, path, "b")
	wantTopicBackends(t, path, "a", "b")
	for _, dir := range []TopicsDir{plain, linked, plain} {
		if err := dir.Discard(); err != nil {
			t.Fatal(err)
		}
	}
	wantTopicBackends(t, path)
	left, _ := filepath.Glob(logPath(path, "*"))
	inLink, _ := filepath.Glob(filepath.Join(elsewhere, "*"))
	if !slices.Equal(left, []string{linked.Root}) || len(inLink) > 0 {
		t.Errorf("%v and %v are left, want only the operator's link", left, inLink)
	}
	if _, err := TopicsDirOf(path, "../a"); err == nil {
		t.Error("a path passed as the name of a backend")
	}
}

// A power cut would undo the rename, and so bring back a log without its files.
func TestDiscardTopicsRemovesNothingUntilTheRenameIsSynced(t *testing.T) {
	dir := storeTopics(t, t.TempDir(), "a")
	failAfterRename := func(string) error {
		if _, err := os.Stat(dir.current()); err != nil {
			return syscall.EIO
		}
		return nil
	}
	for attempt := range 2 {
		if err := dir.discard(failAfterRename); !errors.Is(err, syscall.EIO) {
			t.Errorf("attempt %d: got %v, want the failed sync", attempt, err)
		}
		if logs, _ := filepath.Glob(filepath.Join(dir.Root, "*", "data", "log")); len(logs) != 1 {
			t.Fatalf("attempt %d has left the logs %v", attempt, logs)
		}
	}
	if err := dir.Discard(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(dir.Root); err == nil {
		t.Error("a healthy disk keeps the discarded data")
	}
}

func TestObserverChangesIncarnation(t *testing.T) {
	path := t.TempDir()
	d, err := Open(path, Identity{ClusterID: "c", NodeID: 4, Backend: "a"})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	step := func(err error, want string) {
		t.Helper()
		if got, readErr := d.Incarnation(); err != nil || readErr != nil || got != want {
			t.Fatalf("got incarnation %q, %v, %v; want %q", got, err, readErr, want)
		}
	}
	observer := Replica{ID: 4, Origin: Joined, State: ReplicaObserver}
	step(d.SetReplica(observer), "")
	dir := storeTopics(t, path, "a")
	step(d.Observe("second"), "second")
	wantTopicBackends(t, path)
	if kept, _ := filepath.Glob(filepath.Join(dir.Root, "current.before-*", "data", "log")); len(kept) != 1 {
		t.Errorf("got %v, want the former data set aside", kept)
	}

	// A promotion keeps the data, and what the node observed cannot come back if it becomes an observer again.
	storeTopics(t, path, "a")
	step(d.SetNewReplica(Replica{ID: 4, Origin: Joined, State: ReplicaAdded}, "third"), "third")
	step(d.SetReplica(observer), "third")
	wantTopicBackends(t, path, "a")
}

func TestCopyTopicsAside(t *testing.T) {
	dir := storeTopics(t, t.TempDir(), "a")
	if err := dir.CopyAside(); err != nil {
		t.Fatal(err)
	}
	for _, pattern := range []string{"current", "current.before-*"} {
		logs, _ := filepath.Glob(filepath.Join(dir.Root, pattern, "data", "log"))
		if len(logs) != 1 {
			t.Fatalf("%s: found %v", pattern, logs)
		}
		if got, err := os.ReadFile(logs[0]); string(got) != "records" {
			t.Errorf("%s holds %q: %v", logs[0], got, err)
		}
	}
}

func TestUnsyncedCopyOfTopicsIsRemoved(t *testing.T) {
	dir := storeTopics(t, t.TempDir(), "a")
	if err := dir.copyAside(func(string) error { return syscall.EIO }); !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v, want EIO", err)
	}
	if left, _ := filepath.Glob(filepath.Join(dir.Root, "current*")); !slices.Equal(left, []string{dir.current()}) {
		t.Errorf("the failed copy has left %v", left)
	}
}

func TestInterruptedCopiesOfTopicsDoNotAddUp(t *testing.T) {
	for name, tt := range map[string]struct {
		finish func(TopicsDir) error
		aside  int
	}{"copy": {TopicsDir.CopyAside, 1}, "set aside": {TopicsDir.SetAside, 1}, "discard": {TopicsDir.Discard, 0}} {
		dir := storeTopics(t, t.TempDir(), "a")
		for range 3 {
			var crashed sync.WaitGroup
			crashed.Go(func() { _ = dir.copyAside(func(string) error { runtime.Goexit(); return nil }) })
			crashed.Wait()
		}
		if err := tt.finish(dir); err != nil {
			t.Fatal(err)
		}
		if left, _ := filepath.Glob(filepath.Join(dir.Root, "current.*")); len(left) != tt.aside {
			t.Errorf("%s has left %v, want %d", name, left, tt.aside)
		}
	}
}

func TestCopyTopicsAsideChecksFirst(t *testing.T) {
	dir := storeTopics(t, t.TempDir(), "a")
	log, link := filepath.Join(dir.Data(), "log"), filepath.Join(dir.Data(), "link")
	if err := os.Symlink(log, link); err != nil {
		t.Fatal(err)
	}
	if err := dir.CopyAside(); err == nil {
		t.Error("a copy without the target of a symbolic link passed as complete")
	}
	if err := os.Remove(link); err != nil {
		t.Fatal(err)
	}
	if err := CheckCopy(dir.current(), dir.Root, 1<<48); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("petabytes of copies: got %v, want ENOSPC", err)
	}
	if left, _ := filepath.Glob(filepath.Join(dir.Root, "current.*")); len(left) > 0 {
		t.Errorf("the refused copy has left %v", left)
	}
}
