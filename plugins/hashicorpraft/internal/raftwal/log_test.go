package raftwal

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"

	"github.com/quorate/quorate/test/must"
)

// smallSegment holds about eight entries.
const smallSegment = 512

var discard = slog.New(slog.DiscardHandler)

func entries(from, to, term uint64) (all []*raft.Log) {
	for i := from; i <= to; i++ {
		e := &raft.Log{Index: i, Term: term, Type: raft.LogType(i % 6), AppendedAt: time.Unix(int64(i), 5).UTC()}
		if i%5 != 0 {
			e.Data = fmt.Appendf(nil, "entry %d of term %d", i, term)
		}
		if i%3 == 0 {
			e.Extensions = []byte("extension")
		}
		all = append(all, e)
	}
	return all
}

// readAll also checks that there is no entry on either side of the bounds.
func readAll(t *testing.T, l *Log) (all []*raft.Log) {
	t.Helper()
	first, errFirst := l.FirstIndex()
	last, errLast := l.LastIndex()
	must.NoError(t, errFirst, errLast)
	for i := first; last > 0 && i <= last; i++ {
		e := new(raft.Log)
		must.NoError(t, l.GetLog(i, e))
		all = append(all, e)
	}
	for _, i := range []uint64{first - 1, last + 1} {
		if err := l.GetLog(i, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
			t.Fatalf("entry %d, outside %d to %d: %v", i, first, last, err)
		}
	}
	return all
}

func same(a, b []*raft.Log) bool { return len(a)+len(b) == 0 || cmp.Equal(a, b) }

func wantEntries(t *testing.T, l *Log, want []*raft.Log) {
	t.Helper()
	if got := readAll(t, l); !same(got, want) {
		t.Fatalf("entries (-want +got):\n%s", cmp.Diff(want, got))
	}
}

func open(t *testing.T, dir string) *Log {
	t.Helper()
	l, err := Open(dir, smallSegment, discard)
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, l.Close()) })
	return l
}

func segmentFiles(t *testing.T, dir string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	must.NoError(t, err)
	return files
}

// sample returns a copy of the directory that raft-wal v0.4.0 left after the calls of writeSample.
func sample(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must.NoError(t, os.CopyFS(dir, os.DirFS("testdata/v0.4.0")))
	return dir
}

func writeSample(t *testing.T, l *Log) {
	t.Helper()
	store := func(from, to, term uint64) {
		for batch := range slices.Chunk(entries(from, to, term), 2) {
			must.NoError(t, l.StoreLogs(batch))
		}
	}
	store(101, 140, 1)
	must.NoError(t, l.DeleteRange(128, 140)) // within a segment that has an index
	store(128, 131, 2)
	must.NoError(t, l.DeleteRange(131, 131)) // within the tail, which is sealed without one
	store(131, 133, 300)
	must.NoError(t, l.DeleteRange(101, 112), l.SetUint64([]byte("CurrentTerm"), 300), l.Set([]byte("LastVoteCand"), []byte("node-2")))
}

func TestOpensWhatTheLibraryWrote(t *testing.T) {
	dir := sample(t)
	l := open(t, dir)
	want := slices.Concat(entries(113, 127, 1), entries(128, 130, 2), entries(131, 133, 300))
	wantEntries(t, l, want)
	term, errTerm := l.GetUint64([]byte("CurrentTerm"))
	vote, errVote := l.Get([]byte("LastVoteCand"))
	must.NoError(t, errTerm, errVote)
	if term != 300 || string(vote) != "node-2" {
		t.Errorf("got term %d and vote %q, want 300 and node-2", term, vote)
	}
	more := entries(134, 150, 301)
	must.NoError(t, l.StoreLogs(more), l.Close())
	wantEntries(t, open(t, dir), slices.Concat(want, more))
}

func TestWritesWhatTheLibraryWrote(t *testing.T) {
	type contents struct {
		List  types.PersistentState
		Files map[string][]byte
	}
	read := func(dir string) contents {
		list, err := open(t, dir).meta.Load(dir)
		must.NoError(t, err)
		c := contents{list, map[string][]byte{}}
		for _, file := range segmentFiles(t, dir) {
			c.Files[filepath.Base(file)], err = os.ReadFile(file)
			must.NoError(t, err)
		}
		return c
	}
	dir := t.TempDir()
	l := open(t, dir)
	writeSample(t, l)
	must.NoError(t, l.Close())
	anyTime := cmp.Comparer(func(a, b time.Time) bool { return a.IsZero() == b.IsZero() })
	if diff := cmp.Diff(read(sample(t)), read(dir), anyTime); diff != "" {
		t.Errorf("(-library +ours):\n%s", diff)
	}
}

func TestDamagedDirectoryIsRefused(t *testing.T) {
	for name, damage := range map[string]func(dir string, files []string) error{
		"no metadata":             func(dir string, _ []string) error { return os.Remove(filepath.Join(dir, MetaFile)) },
		"missing sealed segment":  func(_ string, files []string) error { return os.Remove(files[0]) },
		"short unindexed segment": func(_ string, files []string) error { return os.Truncate(files[len(files)-2], 64) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := sample(t)
			must.NoError(t, damage(dir, segmentFiles(t, dir)))
			before := segmentFiles(t, dir)
			for range 2 { // the first attempt must release its lock
				if _, err := Open(dir, smallSegment, discard); err == nil {
					t.Fatal("the log opened")
				}
			}
			if after := segmentFiles(t, dir); !slices.Equal(before, after) {
				t.Errorf("got the files %s, want %s", after, before)
			}
		})
	}
}

func TestGapsAreRefused(t *testing.T) {
	for name, change := range map[string]func(*Log) error{
		"before a batch": func(l *Log) error { return l.StoreLogs(entries(5, 5, 1)) },
		"within a batch": func(l *Log) error { return l.StoreLogs(slices.Delete(entries(4, 6, 1), 1, 2)) },
		"by a deletion":  func(l *Log) error { return l.DeleteRange(2, 2) },
	} {
		l := open(t, t.TempDir())
		must.NoError(t, l.StoreLogs(entries(1, 3, 1)))
		if change(l) == nil {
			t.Errorf("a gap %s was accepted", name)
		}
		wantEntries(t, l, entries(1, 3, 1))
	}
}

func FuzzDecodeEntry(f *testing.F) {
	whole, err := encodeEntry(entries(303, 303, 2)[0])
	must.NoError(f, err)
	for n := range len(whole) + 1 {
		f.Add(whole[:n])
	}
	f.Add(bytes.Repeat([]byte{0xff}, 20))
	f.Fuzz(func(t *testing.T, b []byte) {
		cutShort := len(b) < len(whole) && bytes.HasPrefix(whole, b)
		if err := decodeEntry(b, new(raft.Log)); (cutShort || err != nil) && !errors.Is(err, types.ErrCorrupt) {
			t.Errorf("got %v, want %v", err, types.ErrCorrupt)
		}
	})
}
