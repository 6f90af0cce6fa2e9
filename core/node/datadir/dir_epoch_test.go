package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestDirEpochTellsAnOlderCopyFromALateMount(t *testing.T) {
	check := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	dir, err := TopicsDirOf(t.TempDir(), "raft")
	check(err)
	replica := uint64(1)
	run := func(what string, wantOlder bool) {
		t.Helper()
		s, older, err := dir.Epoch(replica)
		check(err, dir.Create(), s.Advance())
		if older != wantOlder {
			t.Errorf("%s: older is %t", what, older)
		}
	}
	copied, unmounted := filepath.Join(t.TempDir(), "copy"), filepath.Join(t.TempDir(), "disk")
	run("a new directory", false)
	check(os.CopyFS(copied, os.DirFS(dir.Root)))
	run("a restart", false)
	check(os.Rename(dir.Root, unmounted))
	for range 3 {
		run("without the disk", false)
	}
	check(os.RemoveAll(dir.Root), os.Rename(unmounted, dir.Root))
	run("with the disk again", false)
	for range 2 {
		check(os.RemoveAll(dir.Root), os.CopyFS(dir.Root, os.DirFS(copied)))
		run("the copy", true)
	}
	replica++
	run("a former replica's directory", true)
}
