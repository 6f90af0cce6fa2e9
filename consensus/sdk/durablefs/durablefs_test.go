package durablefs_test

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// unsynced is a directory whose file system answers EINVAL to fsync, as VirtualBox's
// shared folders do.
const unsynced = "/proc/self"

func TestSyncWithoutSupport(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs /proc")
	}
	d, err := os.Open(unsynced)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if err := d.Sync(); !errors.Is(err, syscall.EINVAL) {
		t.Fatalf("fsync of %s: %v; this test needs a directory that answers EINVAL", unsynced, err)
	}
	if err := durablefs.Sync(unsynced); err != nil {
		t.Errorf("sync: %v", err)
	}
	if durablefs.CanSync(unsynced) {
		t.Error("CanSync: got true, want false")
	}
}

func TestSync(t *testing.T) {
	dir := t.TempDir()
	if err := durablefs.Sync(dir); err != nil || !durablefs.CanSync(dir) {
		t.Errorf("got %v, CanSync %t", err, durablefs.CanSync(dir))
	}
	if err := durablefs.Sync(filepath.Join(dir, "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing: got %v, want fs.ErrNotExist", err)
	}
}

func TestLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	open := func() *os.File {
		f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = f.Close() })
		return f
	}
	first, second := open(), open()
	if err := durablefs.Lock(first); err != nil {
		t.Fatal(err)
	}
	if err := durablefs.Lock(second); !errors.Is(err, durablefs.ErrLocked) {
		t.Errorf("locked twice: got %v, want ErrLocked", err)
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	if err := durablefs.Lock(second); err != nil {
		t.Errorf("lock after the holder has closed: %v", err)
	}
}

// A file that cannot be locked at all is not reported as locked by another process.
func TestLockWithoutSupport(t *testing.T) {
	f, err := os.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if err := durablefs.Lock(f); !errors.Is(err, syscall.EBADF) || errors.Is(err, durablefs.ErrLocked) {
		t.Errorf("got %v, want EBADF", err)
	}
}

func TestWriteFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "x")
	if err := os.WriteFile(path+durablefs.DraftSuffix, []byte("a longer draft left by a crash"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, content := range []string{"first", "2nd"} {
		if err := durablefs.WriteFile(path, []byte(content)); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path); err != nil || string(got) != content {
			t.Errorf("got %q, %v, want %q", got, err, content)
		}
	}
	if err := durablefs.WriteFile(filepath.Join(dir, "missing", "x"), nil); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want fs.ErrNotExist", err)
	}
	if err := os.Mkdir(filepath.Join(dir, "folder"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := durablefs.WriteFile(filepath.Join(dir, "folder"), nil); err == nil {
		t.Error("a folder was replaced")
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 2 {
		t.Errorf("the directory has %v, %v, want x and folder", left, err)
	}
}

// record notes which bytes of a file are written.
type record struct {
	durablefs.File
	from, to int64
}

func (r *record) WriteAt(b []byte, at int64) (int, error) {
	if r.to == 0 {
		r.from = at
	} else if at != r.to {
		return 0, errors.New("bytes were left out")
	}
	r.to = at + int64(len(b))
	return r.File.WriteAt(b, at)
}

func TestRewrite(t *testing.T) {
	want := make([]byte, 5<<20)
	for i := range want {
		want[i] = byte(i % 251)
	}
	path := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(path, want, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	r := &record{File: durablefs.File{File: f}}
	if err := durablefs.Rewrite(r, 1000, 5<<20-7); err != nil || r.from != 1000 || r.to != 5<<20-7 {
		t.Errorf("bytes %d to %d were written, %v", r.from, r.to, err)
	}
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the content has changed: %v", err)
	}
}
