package log

import (
	"errors"
	"log/slog"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// directoryFiles returns a log's files by name.
func directoryFiles(t testing.TB, fsys disk.FS, dir string) (names []string, files map[string][]byte) {
	t.Helper()
	names, err := fsys.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	files = map[string][]byte{}
	for _, name := range names {
		b, err := disk.ReadFile(fsys, dir+"/"+name)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = b
	}
	return names, files
}

// damagedEpoch is the latest leader epoch of damagedLog.
const damagedEpoch = 2

// damagedLog returns a cleanly closed log with several segments and every kind of file.
func damagedLog(t testing.TB) (names []string, files map[string][]byte, want [][]byte) {
	t.Helper()
	fsys := disktest.New()
	l, err := Open("/t", smallConfig(), slog.New(slog.DiscardHandler), WithFS(fsys), WithTopicID([16]byte{1}))
	if err != nil {
		t.Fatal(err)
	}
	for i := range 24 {
		batches := []record.Batch{producerBatchOf(2, "r", 7, 0, int32(2*i))}
		switch i {
		case 4:
			batches = append(batches, txnBatchOf(1, "aborted", 8, 0, 0), txnBatchOf(1, "committed", 9, 0, 0))
		case 7:
			batches = append(batches, txnBatchOf(1, "aborted", 10, 0, 0), abortOf(8, 0, 0))
		case 15:
			batches = append(batches, commitOf(9, 0, 0), abortOf(10, 0, 0))
		}
		for _, b := range batches {
			if _, err := l.AppendAsLeader(int32(i/9), b, AppendOptions{}); err != nil {
				t.Fatal(err)
			}
			want = append(want, slices.Clone(b))
		}
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	names, files = directoryFiles(t, fsys, "/t")
	return names, files, want
}

// FuzzDamage corrupts bytes in a cleanly closed log. The log must either return every batch exactly as appended or fail
// with a *CorruptError that names the file.
func FuzzDamage(f *testing.F) {
	names, files, want := damagedLog(f)
	f.Add([]byte{2, 0, 20, 1})
	f.Add([]byte{1, 0, 3, 128, 4, 0, 9, 1})
	f.Fuzz(func(t *testing.T, flips []byte) {
		fsys := disktest.New()
		changed := map[string][]byte{}
		for name, b := range files {
			changed[name] = slices.Clone(b)
		}
		for flip := range slices.Chunk(flips, 4) { // file, position, change
			if len(flip) < 4 {
				break
			}
			b := changed[names[int(flip[0])%len(names)]]
			if len(b) > 0 {
				b[(int(flip[1])<<8|int(flip[2]))%len(b)] ^= flip[3]
			}
		}
		for name, b := range changed {
			if err := disk.WriteFile(fsys, "/t/"+name, b, true); err != nil {
				t.Fatal(err)
			}
		}
		l, err := Open("/t", smallConfig(), slog.New(slog.DiscardHandler), WithFS(fsys), WithTopicID([16]byte{1}))
		if err != nil {
			wantRefused(t, err)
			return
		}
		// Without the marker, and without a commit log, a damaged end looks like a torn
		// write, and a damaged epoch there like a new one.
		marked := slices.Equal(changed[logfile.CleanFile], files[logfile.CleanFile])
		for _, name := range names {
			if !marked && name != logfile.CleanFile && !slices.Equal(changed[name], files[name]) {
				return
			}
		}
		// Only one other file records a batch's leader epoch, so the epoch cannot be recovered if both are corrupt.
		same := slices.Equal[[]byte]
		if !slices.Equal(changed[logfile.EpochsFile], files[logfile.EpochsFile]) {
			same = equalExceptEpoch
		}
		served := readAgainst(t, l, want, marked, same)
		if aborted, err := l.AbortedTransactions(l.Start(), l.End()); err != nil {
			wantRefused(t, err)
		} else if served && marked {
			wantAborted(t, aborted, l.Start(), want)
		}
		// Either appends continue or they are rejected permanently.
		end := l.End()
		if a, err := l.AppendAsLeader(1<<30, batchOf(1, "new", 1), AppendOptions{}); err != nil {
			t.Fatalf("append: %v", err)
		} else if a.First != end {
			t.Fatalf("append at %d, the log ended at %d", a.First, end)
		}
		for range 8 { // enough to roll the segment
			if _, err := l.AppendAsLeader(1<<30, batchOf(2, "newer", 1), AppendOptions{}); err != nil {
				t.Fatalf("append: %v", err)
			}
		}
		if b, err := l.Read(end, end+1, 1<<16, true); err != nil || len(b) == 0 {
			t.Fatalf("reading the appended batch: %d bytes, %v", len(b), err)
		}
		if err := l.Close(); err != nil && served {
			t.Fatalf("close: %v", err)
		}
	})
}

// wantAborted compares transactions with the batches of a log that has at most one per producer.
func wantAborted(t *testing.T, got []AbortedTransaction, start int64, batches [][]byte) {
	t.Helper()
	first := map[int64]int64{}
	var want []AbortedTransaction
	for _, b := range batches {
		b := record.Batch(b)
		if m, ok, _ := b.Marker(); ok && m.Type == record.Abort && b.BaseOffset() >= start {
			want = append(want, AbortedTransaction{ProducerID: b.ProducerID(), First: first[b.ProducerID()], Last: b.LastOffset()})
		}
		if b.IsTransactional() && !b.IsControl() {
			first[b.ProducerID()] = b.BaseOffset()
		}
	}
	if !slices.EqualFunc(got, want, func(a, b AbortedTransaction) bool {
		return a.ProducerID == b.ProducerID && a.First == b.First && a.Last == b.Last
	}) {
		t.Fatalf("aborted transactions are %+v, want %+v", got, want)
	}
}

// equalExceptEpoch compares batches without their leader epochs.
func equalExceptEpoch(a, b []byte) bool {
	const from, to = 12, 16
	return len(a) == len(b) && slices.Equal(a[:from], b[:from]) && slices.Equal(a[to:], b[to:])
}

func wantRefused(t *testing.T, err error) {
	t.Helper()
	if errors.Is(err, ErrTopicID) {
		return
	}
	c, ok := errors.AsType[*CorruptError](err)
	if !ok || c.File == "" || c.Reason == "" || c.Offset < 0 {
		t.Fatalf("got %v, want a CorruptError with a file, position and reason", err)
	}
}

// readAgainst reads all of l in two ways, and returns false if a read was refused. If all is set, no batches may be
// missing at the end.
func readAgainst(t *testing.T, l *Log, want [][]byte, all bool, same func(a, b []byte) bool) bool {
	t.Helper()
	at := 0
	for at < len(want) && record.Batch(want[at]).BaseOffset() < l.Start() {
		at++
	}
	whole := true
	for offset := l.Start(); offset < l.End(); {
		b, err := l.Read(offset, l.End(), 200, true)
		if err != nil {
			wantRefused(t, err)
			whole = false
			break
		}
		if len(b) == 0 {
			t.Fatalf("nothing to read at offset %d, the log ends at %d", offset, l.End())
		}
		for len(b) > 0 && at < len(want) {
			n := len(want[at])
			if len(b) < n || !same(b[:n], want[at]) {
				t.Fatalf("offset %d: not what was appended", offset)
			}
			offset, b, at = record.Batch(want[at]).LastOffset()+1, b[n:], at+1
		}
		if len(b) > 0 {
			t.Fatalf("offset %d: %d bytes more than were appended", offset, len(b))
		}
	}
	if whole && all && at < len(want) {
		t.Fatalf("%d of %d batches, and no error", at, len(want))
	}
	for i, b := range want {
		b := record.Batch(b)
		if b.BaseOffset() < l.Start() || b.BaseOffset() >= l.End() {
			continue
		}
		s, err := l.Span(b.BaseOffset(), l.End(), 200, true)
		if err != nil {
			wantRefused(t, err)
			whole = false
			continue
		}
		got := make([]byte, s.Size())
		if n, err := s.ReadAt(got, 0); n < len(got) || len(got) < len(b) {
			t.Fatalf("batch %d: %d bytes of %d, %v", i, n, len(b), err)
		}
		s.Release()
		if !same(got[:len(b)], b) {
			t.Fatalf("batch %d: not what was appended", i)
		}
	}
	return whole
}
