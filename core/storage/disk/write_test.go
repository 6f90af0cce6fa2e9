package disk

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
)

// dirSyncFails is a file system that cannot sync directories.
type dirSyncFails struct{ OS }

func (dirSyncFails) SyncDir(string) error { return syscall.EIO }

func TestReplacedFileHoldsOnlyItsNewContent(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "state")
	for _, size := range []int{smallFile + 1, smallFile, 1, 0} {
		want := bytes.Repeat([]byte("x"), size)
		if err := ReplaceFile(OS{}, name, want); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadFile(OS{}, name); err != nil || !bytes.Equal(got, want) {
			t.Errorf("read %d bytes, %v; want %d", len(got), err, size)
		}
	}
	if names, err := (OS{}).ReadDir(dir); err != nil || !slices.Equal(names, []string{"state"}) {
		t.Errorf("the directory holds %v, %v", names, err)
	}
}

// fileSyncFails opens files that accept writes but cannot be synced.
type fileSyncFails struct{ OS }

type unsyncable struct{ File }

func (unsyncable) Sync() error { return syscall.EIO }

func (n fileSyncFails) OpenFile(name string, flag int) (File, error) {
	f, err := n.OS.OpenFile(name, flag)
	return unsyncable{f}, err
}

func TestReplaceFileSyncsContentAndName(t *testing.T) {
	for _, fsys := range []FS{fileSyncFails{}, dirSyncFails{}} {
		if err := ReplaceFile(fsys, filepath.Join(t.TempDir(), "state"), []byte("x")); !errors.Is(err, syscall.EIO) {
			t.Errorf("%T: got %v, want EIO", fsys, err)
		}
	}
}

func TestRemoveIfThereIgnoresOnlyMissingFiles(t *testing.T) {
	dir := t.TempDir()
	if err := RemoveIfThere(OS{}, filepath.Join(dir, "missing")); err != nil {
		t.Error(err)
	}
	if err := WriteFile(OS{}, filepath.Join(dir, "state"), nil, false); err != nil {
		t.Fatal(err)
	}
	if err := RemoveIfThere(OS{}, dir); !errors.Is(err, syscall.ENOTEMPTY) {
		t.Errorf("got %v, want ENOTEMPTY", err)
	}
}

func TestWritevAtTakesMorePiecesThanOneSystemCall(t *testing.T) {
	name := filepath.Join(t.TempDir(), "log")
	f, err := OS{}.OpenFile(name, os.O_RDWR|os.O_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var pieces [][]byte
	for i := range maxPieces + 10 {
		pieces = append(pieces, fmt.Append(nil, i))
	}
	want := slices.Concat(pieces...)
	if n, err := f.WritevAt(pieces, 1); err != nil || n != int64(len(want)) {
		t.Fatalf("wrote %d bytes, %v; want %d", n, err, len(want))
	}
	if got, err := os.ReadFile(name); err != nil || !bytes.Equal(got[1:], want) {
		t.Errorf("read %q, %v", got, err)
	}
}

func TestShortWriteResumesWithinAPiece(t *testing.T) {
	pieces := [][]byte{[]byte("ab"), []byte("cd")}
	for n, want := range []string{"[ab cd]", "[b cd]", "[cd]", "[d]", "[]"} {
		if got := fmt.Sprintf("%s", advance(pieces, n)); got != want {
			t.Errorf("after %d bytes: %s, want %s", n, got, want)
		}
	}
}
