package quarantine

import (
	"bytes"
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

var (
	orders = Origin{Topic: "orders", TopicID: [16]byte{1}}
	quiet  = slog.New(slog.DiscardHandler)
)

// batches is a Log with one record in each batch. A nil batch is damaged.
type batches [][]byte

func logOf(n int64) (l batches) {
	for offset := range n {
		b := record.NewMarker(record.Marker{}, offset, 0, 0)
		b.SetBaseOffset(offset)
		l = append(l, b)
	}
	return l
}

func (batches) Start() int64 { return 0 }

func (l batches) Read(from, _ int64, _ int, _ bool) ([]byte, error) {
	if l[from] == nil {
		return nil, &logfile.CorruptError{}
	}
	return l[from], nil
}

func readAll(t *testing.T, s *Store, name string) (all []byte, skipped int64) {
	t.Helper()
	e, err := s.Find(name)
	must.NoError(t, err)
	for at := (&adminrpc.Cursor{}); at != nil; {
		page, err := s.Read(e, *at)
		must.NoError(t, err)
		all, skipped, at = append(all, page.Batches...), skipped+page.Skipped, page.Next
	}
	return all, skipped
}

func TestPowerCutLeavesAWholeEntryOrNone(t *testing.T) {
	l := logOf(10)
	cutPowerDuring(t, l[2:], func(s *Store) error {
		_, err := s.SaveRange(orders, l, 2, 10, "why")
		return err
	})
	cutPowerDuring(t, l[2:], func(s *Store) error {
		return s.SaveStream("why", func(add func(Origin, []byte) error) error {
			return errors.Join(add(orders, l[2]), add(orders, slices.Concat(l[3:]...)))
		})
	})
}

func cutPowerDuring(t *testing.T, want batches, save func(*Store) error) {
	t.Helper()
	for budget, saved := 0, false; !saved; budget++ {
		for seed := range uint64(20) {
			fsys := disktest.New()
			fsys.Budget = budget
			s := New(fsys, "/data", quiet)
			saved = save(s) == nil
			fsys.Crash(rand.New(rand.NewPCG(seed, 0)))
			must.NoError(t, s.Sweep())
			entries, err := s.List()
			must.NoError(t, err)
			if names, _ := fsys.ReadDir("/data"); len(names) != len(entries) || saved && len(entries) != 1 {
				t.Fatalf("after %d steps, saved = %v: the directory has %v", budget, saved, names)
			}
			for _, e := range entries {
				if got, _ := readAll(t, s, e.Name); !bytes.Equal(got, slices.Concat(want...)) || e.Reason != "why" || e.Bytes < int64(len(got)) {
					t.Fatalf("after %d steps: %+v has %d bytes of records", budget, e, len(got))
				}
			}
		}
	}
}

func TestLinksOnAnotherDiskGoWithTheirEntry(t *testing.T) {
	s, home := New(disk.OS{}, t.TempDir(), quiet), t.TempDir()
	file := filepath.Join(home, "0000.ring")
	must.NoError(t, os.WriteFile(file, make([]byte, 5000), 0o600))
	if s.LinkWithin(home, "why", []string{file, file + ".missing"}) == nil {
		t.Fatal("a missing file was linked")
	}
	must.NoError(t, s.LinkWithin(home, "why", []string{file}), os.Remove(file))
	entries, err := s.List()
	if err != nil || len(entries) != 1 || entries[0].Bytes < 5000 {
		t.Fatalf("got %+v, %v; want one entry with the file", entries, err)
	}
	erase, err := s.Detach(entries[0].Name)
	must.NoError(t, err)
	must.NoError(t, erase())
	if left, err := os.ReadDir(home); err != nil || len(left) > 0 {
		t.Errorf("left: %v, %v", left, err)
	}
}

func TestDamagedRangeIsKeptAndReadAround(t *testing.T) {
	const count, second, damaged = 40_000, 30_000, 7 // several pages
	s, l := New(disk.OS{}, t.TempDir(), quiet), logOf(count)
	dir := s.path(orders.String())
	l[damaged][10] ^= 1 // its length
	must.NoError(t, errors.Join(os.Mkdir(dir, 0o700),
		os.WriteFile(logfile.Name(dir, 0, logfile.LogSuffix), slices.Concat(l[:second]...), 0o600),
		os.WriteFile(logfile.Name(dir, second, logfile.LogSuffix), slices.Concat(l[second:]...), 0o600)))
	l[damaged] = nil
	name, err := s.SaveRange(orders, l, 5, count, "why")
	must.NoError(t, err)
	if got, skipped := readAll(t, s, name); !bytes.Equal(got, slices.Concat(l...)) || skipped != int64(len(l[0])) {
		t.Errorf("read %d bytes and skipped %d, want all but one batch", len(got), skipped)
	}
}

func TestOnlyEntriesAreRemoved(t *testing.T) {
	const stray, before = ".0123456789abcdef0123456789abcdef-stray", ".before-1790000000000000000"
	s := New(disk.OS{}, filepath.Join(t.TempDir(), "data"), quiet)
	entries := []string{"consensus/raft" + before, "consensus/raft@topics/current" + before, "t-0" + stray, "unassigned-0"}
	others := []string{"", "..", "../t-0" + stray, "t-0", "t-0/t-0" + stray, "my-stray", "wal", "consensus/raft", "consensus/raft.retired", "t" + stray + "-0"}
	for _, name := range slices.Concat(entries, others) {
		must.NoError(t, os.MkdirAll(s.path(name), 0o700))
	}
	must.NoError(t, os.Symlink("t-0", s.path("link-0"+stray)))
	s.Include("unassigned-0")
	for _, name := range append(entries, "link-0"+stray) {
		erase, err := s.Detach(name)
		must.NoError(t, err)
		must.NoError(t, erase())
	}
	for _, name := range others {
		if _, err := s.Detach(name); !errors.Is(err, ErrUnknown) {
			t.Errorf("remove %q: got %v, want %v", name, err, ErrUnknown)
		}
		_, err := os.Stat(s.path(name))
		must.NoError(t, err)
	}
	if left, err := s.List(); err != nil || len(left) > 0 {
		t.Errorf("left: %v, %v", left, err)
	}
}
