package log

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
)

// foreignFiles are what an operator might put into a partition's directory.
var foreignFiles = []string{
	".hidden", "00000000000000000000.log.bak", "0.log", "copy/00000000000000000000.log", "notes.cleaned", "notes.deleted", "notes.swap", "notes.tmp",
}

func plant(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(name), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

func wantPlanted(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(got) != name {
			t.Errorf("%s holds %q, %v", name, got, err)
		}
	}
}

func TestOpenKeepsForeignFiles(t *testing.T) {
	dir := t.TempDir()
	plant(t, dir, foreignFiles...)
	open(t, dir, smallConfig())
	wantPlanted(t, dir, foreignFiles...)
}

func TestDeleteKeepsForeignFiles(t *testing.T) {
	data := t.TempDir()
	dir := filepath.Join(data, "t-0")
	l := open(t, dir, smallConfig())
	mustAppend(t, l, 0, batchOf(1, "r", 1))
	plant(t, dir, foreignFiles...)
	if err := errors.Join(l.Delete(), RemoveDeleted(t.Context(), disk.OS{}, data)); err != nil {
		t.Fatal(err)
	}
	left, _ := filepath.Glob(data + "/*")
	if len(left) != 1 || !strings.HasSuffix(left[0], straySuffix) {
		t.Fatalf("got %v, want one directory that is set aside", left)
	}
	wantPlanted(t, left[0], foreignFiles...)
	if files, _ := os.ReadDir(left[0]); len(files) != len(foreignFiles) {
		t.Errorf("got %v, want only the operator's files", files)
	}
}

func TestRemoveDeletedKeepsLookalikes(t *testing.T) {
	data, elsewhere := t.TempDir(), t.TempDir()
	const segment = "/00000000000000000000.log"
	gone := GoneName("t-0")
	names := []string{
		"t-0.deleted" + segment, "t-0.to-delete" + segment, "notes.deleted", "saved-" + gone + segment, StrayName("t-0") + segment,
		"t-0." + strings.Repeat("0", tagDigits) + goneSuffix + segment,
	}
	plant(t, data, append(slices.Clone(names), gone+segment)...)
	plant(t, elsewhere, segment)
	if err := errors.Join(os.Symlink(elsewhere, filepath.Join(data, GoneName("t-1"))), RemoveDeleted(t.Context(), disk.OS{}, data)); err != nil {
		t.Fatal(err)
	}
	wantPlanted(t, data, names...)
	wantPlanted(t, elsewhere, segment)
	if _, err := os.Stat(filepath.Join(data, gone)); !isNotExist(err) {
		t.Errorf("the deleted partition remains: %v", err)
	}
}

func TestNameBeforeStray(t *testing.T) {
	for name, want := range map[string]string{
		StrayName("a.b-1"):                          "a.b-1",
		StrayName(strings.Repeat("t", 214) + "-12"): "", // shortened to …-1
		GoneName("t-0"):                             "",
		"t-0-stray":                                 "",
	} {
		if got, ok := NameBeforeStray(name); got != want || ok != (want != "") {
			t.Errorf("%s: got %q, %t; want %q", name, got, ok, want)
		}
	}
}
