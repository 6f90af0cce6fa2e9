package datadir_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/must"
)

// A node's reserved space is available on restart even if the rest of the disk is full.
func TestReserveOnAFullDisk(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "solo"}
	disk := t.TempDir()
	if err := unix.Mount("tmpfs", disk, "tmpfs", 0, "size=1m"); err != nil {
		t.Skipf("SKIPPED, and so not tested: a full disk, which needs the right to mount a small one: %v", err)
	}
	t.Cleanup(func() { must.NoError(t, unix.Unmount(disk, 0)) })
	d, err := datadir.Open(filepath.Join(disk, "data"), id)
	must.NoError(t, err)
	must.NoError(t, d.Reserve())
	must.NoError(t, d.Close())
	fill(t, filepath.Join(disk, "partitions"))

	small := filepath.Join(disk, "small")
	if err := os.WriteFile(small, make([]byte, 64<<10), 0o600); !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("the disk is not full: %v", err)
	}
	for range 3 { // each start leaves room for the next one, and for itself
		d, err := datadir.Open(filepath.Join(disk, "data"), id)
		must.NoError(t, err)
		must.NoError(t, os.WriteFile(small, make([]byte, 64<<10), 0o600))
		must.NoError(t, d.Reserve())
		must.NoError(t, os.WriteFile(small+"er", make([]byte, 32<<10), 0o600))
		must.NoError(t, os.Remove(small))
		must.NoError(t, os.Remove(small+"er"))
		must.NoError(t, d.Close())
	}
}

// fill writes a file until the disk is full.
func fill(t *testing.T, path string) {
	t.Helper()
	f, err := os.Create(path)
	must.NoError(t, err)
	for err == nil {
		_, err = f.Write(make([]byte, 4<<10))
	}
	if !errors.Is(err, unix.ENOSPC) {
		t.Fatal(err)
	}
	must.NoError(t, f.Close())
}

// A node that was killed on a disk with space has its reserve; the next start uses it.
func TestReserveIsReleased(t *testing.T) {
	id := datadir.Identity{ClusterID: "prod", NodeID: 1, Backend: "solo"}
	dir := t.TempDir()
	reserve := filepath.Join(dir, ".reserve")
	d, err := datadir.Open(dir, id)
	must.NoError(t, err)
	must.NoError(t, d.Reserve())
	must.NoError(t, d.Close())
	if _, err := os.Stat(reserve); err != nil {
		t.Skipf("SKIPPED, and so not tested: the reserve, since the file system cannot allocate ahead: %v", err)
	}
	d, err = datadir.Open(dir, id)
	must.NoError(t, err)
	defer d.Close()
	if _, err := os.Stat(reserve); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want the reserve released", err)
	}
}
