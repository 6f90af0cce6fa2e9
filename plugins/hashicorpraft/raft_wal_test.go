package hashicorpraft

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// raft-wal trusts the data it reads, which a previous process may have failed to sync. Its active files are therefore
// rewritten before it opens them.
func TestRaftWALIsRewrittenOnOpen(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, storeRaftWAL, dir)
	fill(t, s, 1, 20, 1)
	if err := s.wal.Close(); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(dir, logFolder, "*wal*"))
	if err != nil || len(files) != 2 {
		t.Fatalf("files %v, %v; want the metadata and one segment", files, err)
	}
	past := time.Now().Add(-time.Hour)
	for _, f := range files {
		if err := os.Chtimes(f, past, past); err != nil {
			t.Fatal(err)
		}
	}
	s = openStore(t, storeRaftWAL, dir)
	wantTerms(t, s, 1, 20, func(uint64) uint64 { return 1 })
	for _, f := range files {
		if info, err := os.Stat(f); err != nil || !info.ModTime().After(past) {
			t.Errorf("%s was not rewritten: %v", filepath.Base(f), err)
		}
	}
	if err := s.wal.Close(); err != nil {
		t.Fatal(err)
	}
}
