package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// An operator must not be sent to look for a process that does not exist.
func TestDataDirWithoutLocks(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, ".lock"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := claim(dir, Identity{}, unix.O_PATH) // flock refuses such a descriptor
	if !errors.Is(err, unix.EBADF) || !strings.Contains(err.Error(), dir+" cannot be locked") {
		t.Errorf("got %v, want an error that names the cause, EBADF", err)
	}
}
