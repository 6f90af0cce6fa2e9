package log

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/test/must"
)

// withAborted changes entry i of a segment's transaction index.
func withAborted(t *testing.T, base int64, i int, change func(*AbortedTransaction)) storedEdit {
	return func(s *storedLog) {
		name := storedName(base, ".txnindex")
		s.files[name] = bytes.Clone(s.files[name])
		entry := s.files[name][i*producer.AbortedSize:]
		a, err := producer.DecodeAborted(entry)
		must.NoError(t, err)
		change(&a)
		copy(entry, producer.EncodeAborted([]AbortedTransaction{a}))
	}
}

func wrongProducer(a *AbortedTransaction) { a.ProducerID = 99 }

func TestWrongAbortEntryIsRepairedOnFirstUse(t *testing.T) {
	s := newStoredLog(t)
	for name, change := range map[string]func(*AbortedTransaction){
		"producer":                   wrongProducer,
		"start outside transactions": func(a *AbortedTransaction) { a.First-- },
		"start of another producer":  func(a *AbortedTransaction) { a.First++ },
		"marker":                     func(a *AbortedTransaction) { a.Last++ },
		"stable at the marker":       func(a *AbortedTransaction) { a.LastStable = a.Last },
	} {
		t.Run(name, func(t *testing.T) {
			for _, base := range []int64{10, 30} {
				l, fsys := s.edited(withAborted(t, base, 0, change)).mustRecover(t)
				if got := describeRecords(t, l); got != s.records {
					t.Errorf("got\n%swant\n%s", got, s.records)
				}
				fsys.wantWarnings(t, "transaction index is damaged")
			}
		})
	}
}

func TestOnlyTheIndexesInUseAreVerified(t *testing.T) {
	s := newStoredLog(t).edited(withoutFiles(".txnindex"))
	l, fsys := s.mustRecover(t)
	for _, again := range []bool{false, true} {
		fsys.calls = nil
		if got := mustAborted(t, l, 20, 30); len(got) != 3 {
			t.Errorf("got %v, want three transactions", got)
		}
		read := func(name string) bool { return slices.Contains(fsys.calls, "read "+name) }
		if read("20.log") == again || read("10.log") || read("30.log") {
			t.Errorf("repeated: %t; the calls are %v", again, fsys.calls)
		}
	}
}

func TestAbortLookupReportsEveryDiskError(t *testing.T) {
	s := newStoredLog(t).edited(withAborted(t, 20, 1, wrongProducer), withoutFiles("20.snapshot"))
	for n := 1; ; n++ {
		l, fsys := s.mustRecover(t)
		fsys.calls, fsys.failAt = nil, n
		got, err := l.AbortedTransactions(20, 28)
		if len(fsys.calls) < n {
			must.NoError(t, err)
			return
		}
		// A repair restarts the lookup, which hides a failed read of the repaired index.
		retried := err == nil && fsys.calls[n-1] == "read 20.txnindex" && slices.Contains(fsys.calls[:n], "sync 20.txnindex") &&
			slices.Equal(got, mustAborted(t, l, 20, 28))
		if !retried && !errors.Is(err, disktest.ErrDisk) {
			t.Fatalf("call %d, %s: got %v", n, fsys.calls[n-1], err)
		}
	}
}

func TestRepairFindsATransactionInTheSnapshot(t *testing.T) {
	s := newStoredLog(t)
	l, fsys := s.mustRecover(t)
	mustAppend(t, l, 2, txnBatchOf(1, "r", 7, 0, 0))
	mustRoll(t, l)
	mustAppend(t, l, 2, abortOf(7, 0, 0))
	must.NoError(t, l.Close())
	_, s.files = directoryFiles(t, fsys, "/t")
	for _, start := range []int64{10, 41} {
		l, fsys = s.mustRecover(t)
		must.NoError(t, l.SetStart(start))
		mustAborted(t, l, 41, 42)
		fsys.wantWarnings(t) // a deleted first batch does not make the entry wrong

		l, fsys = s.edited(withAborted(t, 41, 0, wrongProducer)).mustRecover(t)
		must.NoError(t, l.SetStart(start))
		fsys.calls = nil
		want := []AbortedTransaction{{ProducerID: 7, First: 40, Last: 41, LastStable: 42}}
		if got := mustAborted(t, l, 41, 42); !slices.Equal(got, want) {
			t.Errorf("start %d: got %v, want %v", start, got, want)
		}
		fsys.wantCalls(t, "open", "41.snapshot")
		fsys.wantWarnings(t, "transaction index is damaged")
	}
}

func TestTransactionIndexOfSeveralPages(t *testing.T) {
	fsys := &probedFS{FS: disktest.New()}
	x := &txnIndex{location: &location{dir: &directory{fsys: fsys, path: "/"}, base: 1}}
	var want []AbortedTransaction
	for i := range int64(70) {
		want = append(want, AbortedTransaction{First: i, Last: i + 1})
		_, err := x.append(want[i])
		must.NoError(t, err)
	}
	must.NoError(t, errors.Join(x.sync(), x.sync()))
	fsys.wantCalls(t, "sync", "1.txnindex")
	var got []AbortedTransaction
	_, err := x.each(3, func(a AbortedTransaction) bool {
		got = append(got, a)
		return false
	})
	if err != nil || !slices.Equal(got, want[2:]) {
		t.Errorf("got %v, %v", got, err)
	}
	for _, keep := range []int64{50, 0} {
		x, err = x.truncated(keep + 1)
		must.NoError(t, err)
		must.NoError(t, x.cut())
		if usable, err := x.load(1, keep+1); err != nil || !usable || x.count() != keep {
			t.Errorf("cut to %d entries: loaded %d, usable %t, %v", keep, x.count(), usable, err)
		}
	}
	must.NoError(t, x.replace(nil))
	if created, err := x.append(want[0]); err != nil || !created {
		t.Errorf("append after removal: created %t, %v", created, err)
	}
	must.NoError(t, x.file.Truncate(3))
	if _, err := x.search(0); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("short file: got %v, want io.ErrUnexpectedEOF", err)
	}
}
