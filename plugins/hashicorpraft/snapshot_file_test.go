package hashicorpraft

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/consensus"
)

// TestNewerSnapshotIsNotDamaged opens a snapshot that a later version wrote.
func TestNewerSnapshotIsNotDamaged(t *testing.T) {
	dir := t.TempDir()
	content := []byte("quohrs02 and what that version adds")
	if err := os.WriteFile(filepath.Join(dir, "00000000000000000007-00000000000000000001.snap"), content, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := openSnapshots(dir); !errors.Is(err, consensus.ErrDataIncompatible) {
		t.Errorf("got %v, want ErrDataIncompatible", err)
	}
}
