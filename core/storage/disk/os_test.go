package disk_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/storage/disk"
)

// A directory is in use if its lock file is locked, the only lock that other machines see, or if the directory itself
// is locked, the only lock that versions without the file take.
func TestLock(t *testing.T) {
	tests := []struct {
		name   string
		locked string // the path locked by the other process, relative to the directory
		want   error
	}{
		{"the directory", ".", durablefs.ErrLocked},
		{"the file in it", "lock", durablefs.ErrLocked},
		{"another file", "id", nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			for _, name := range []string{"lock", "id"} {
				if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			other, err := os.Open(filepath.Join(dir, tt.locked))
			if err != nil {
				t.Fatal(err)
			}
			defer other.Close()
			if err := durablefs.Lock(other); err != nil {
				t.Fatal(err)
			}
			got, err := disk.OS{}.Lock(dir)
			if !errors.Is(err, tt.want) {
				t.Errorf("got %v, want %v", err, tt.want)
			}
			if err != nil {
				return
			}
			if _, err := (disk.OS{}).Lock(dir); !errors.Is(err, durablefs.ErrLocked) {
				t.Errorf("locked twice: got %v, want durablefs.ErrLocked", err)
			}
			if err := got.Close(); err != nil {
				t.Fatal(err)
			}
			again, err := disk.OS{}.Lock(dir)
			if err != nil {
				t.Fatalf("after it was released: %v", err)
			}
			if err := again.Close(); err != nil {
				t.Error(err)
			}
		})
	}
	if _, err := (disk.OS{}).Lock(filepath.Join(t.TempDir(), "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing: got %v, want fs.ErrNotExist", err)
	}
}
