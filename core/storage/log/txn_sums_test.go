package log

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/test/must"
)

// used returns the log after a run that has called use, and has recorded checksums if it was allowed to.
func (s *storedLog) used(t *testing.T, allowed bool, use func(*Log)) *storedLog {
	t.Helper()
	fsys := s.mount(t)
	l := open(t, "/t", storedConfig(), WithFS(fsys), WithClock(storedClock), WithTxnChecksums(func() bool { return allowed }))
	use(l)
	after := s.edited()
	after.records = describeRecords(t, l)
	must.NoError(t, l.Close())
	_, after.files = directoryFiles(t, fsys.FS, "/t")
	return after
}

func (s *storedLog) withSums(t *testing.T) *storedLog { return s.used(t, true, func(*Log) {}) }

func withTxnIndex(base int64, change func([]byte) []byte) storedEdit {
	return func(s *storedLog) {
		name := storedName(base, ".txnindex")
		s.files[name] = change(bytes.Clone(s.files[name]))
	}
}

// segmentsRead returns the segments that a lookup of aborted transactions reads.
func segmentsRead(t *testing.T, l *Log, fsys *probedFS, from, upTo int64) string {
	t.Helper()
	fsys.calls = nil
	mustAborted(t, l, from, upTo)
	var names []string
	for _, call := range fsys.calls {
		if name, ok := strings.CutPrefix(call, "read "); ok && strings.HasSuffix(name, logfile.LogSuffix) {
			names = append(names, name)
		}
	}
	return strings.Join(slices.Compact(names), " ")
}

func TestDamagedTransactionIndexIsNoticedBeforeItsUse(t *testing.T) {
	old := newStoredLog(t)
	for origin, s := range map[string]*storedLog{"without checksums": old, "with checksums": old.withSums(t)} {
		for _, base := range []int64{10, 20, 30} {
			for name, damage := range map[string]storedEdit{
				"emptied":         withTxnIndex(base, func([]byte) []byte { return nil }),
				"removed":         withoutFiles(storedName(base, ".txnindex")),
				"an older copy":   withTxnIndex(base, func(b []byte) []byte { return b[:2*producer.AbortedSize] }),
				"without a first": withTxnIndex(base, func(b []byte) []byte { return b[producer.AbortedSize:] }),
				"a flipped bit":   withAborted(t, base, 2, func(a *AbortedTransaction) { a.First ^= 2 }),
			} {
				for end, ended := range map[string]storedEdit{"closed": func(*storedLog) {}, "killed": killedAfterPoint(40, 4, 2)} {
					t.Run(fmt.Sprintf("%s/%d/%s/%s", origin, base, name, end), func(t *testing.T) {
						l, fsys := s.edited(damage, ended).mustRecover(t)
						if got := describeRecords(t, l); got != s.records {
							t.Errorf("got\n%swant\n%s", got, s.records)
						}
						file := storedName(base, ".txnindex")
						if _, files := directoryFiles(t, fsys.FS, "/t"); !bytes.Equal(files[file], s.files[file]) {
							t.Error("the file is not rebuilt")
						}
					})
				}
			}
		}
	}
}

func TestTransactionIndexesAreVerifiedOnce(t *testing.T) {
	old := newStoredLog(t)
	s := old.withSums(t)
	for name, tt := range map[string]struct {
		log  *storedLog
		want string
	}{
		"an earlier release's":  {old, "10.log 20.log 30.log"},
		"before it may record":  {old.used(t, false, func(*Log) {}), "10.log 20.log 30.log"},
		"recorded":              {s, ""},
		"a torn record":         {s.edited(withFile(logfile.TxnSumsFile, s.files[logfile.TxnSumsFile][:3*txnSumSize-1])), "30.log"},
		"a damaged record":      {s.edited(withNumber(logfile.TxnSumsFile, txnSumSize+8, 77)), "20.log"},
		"grown without records": {s.used(t, false, func(l *Log) { mustAppend(t, l, 2, batchOf(1, "r", 1)) }), "30.log"},
		"rolled and truncated": {s.used(t, true, func(l *Log) {
			must.NoError(t, l.Truncate(36))
			mustRoll(t, l)
			mustAppend(t, l, 3, batchOf(1, "r", 1))
		}), ""},
	} {
		l, fsys := tt.log.mustRecover(t)
		if got := segmentsRead(t, l, fsys, 10, l.End()); got != tt.want {
			t.Errorf("%s: read %q, want %q", name, got, tt.want)
		}
		fsys.wantWarnings(t)
	}
}

func TestNewRecordsNeedNoVerification(t *testing.T) {
	l, fsys := newStoredLog(t).mustRecover(t)
	mustAppend(t, l, 2, txnBatchOf(1, "r", 7, 0, 0))
	mustAppend(t, l, 2, abortOf(7, 0, 0))
	if got := segmentsRead(t, l, fsys, 40, 42); got != "" {
		t.Errorf("read %s", got)
	}
}

// A run that keeps no checksums replaces a segment by one of the same size, which has an abort.
func TestStaleChecksumIsNotTrusted(t *testing.T) {
	s := newStoredLog(t).used(t, true, func(l *Log) {
		mustRoll(t, l)
		mustAppend(t, l, 2, txnBatchOf(1, "r", 7, 0, 0))
		mustAppend(t, l, 2, commitOf(7, 0, 0))
	}).used(t, false, func(l *Log) {
		must.NoError(t, l.Truncate(41))
		mustAppend(t, l, 3, abortOf(7, 0, 0))
	})
	l, _ := s.edited(withoutFiles("40.txnindex")).mustRecover(t)
	if got := mustAborted(t, l, 40, 42); len(got) != 1 {
		t.Errorf("got %v, want one transaction", got)
	}
}

func TestTransactionChecksumsStayFew(t *testing.T) {
	s := newStoredLog(t)
	for range 3 * spareTxnSums {
		s = s.used(t, true, func(l *Log) { mustAppend(t, l, 2, batchOf(1, "r", 1)) })
		l, fsys := s.mustRecover(t)
		if got := segmentsRead(t, l, fsys, 10, l.End()); got != "" {
			t.Fatalf("read %s", got)
		}
	}
	if got := len(s.files[logfile.TxnSumsFile]) / txnSumSize; got > 2*spareTxnSums {
		t.Errorf("%d records for 3 segments", got)
	}
}

// The marker at offset 23 is damaged, so only the index knows that its transaction was aborted.
func TestIndexOfADamagedSegment(t *testing.T) {
	s := newStoredLog(t).edited(withBatchField(23, batchCRCField, 1))
	l, _ := s.mustRecover(t)
	if got := mustAborted(t, l, 20, 30); len(got) != 3 {
		t.Errorf("got %v, want three transactions", got)
	}
	l, _ = s.edited(withoutFiles("20.txnindex")).mustRecover(t)
	if got, err := l.AbortedTransactions(20, 30); !errors.Is(err, ErrDamaged) {
		t.Errorf("without the index: got %v, %v; want ErrDamaged", got, err)
	}
}
