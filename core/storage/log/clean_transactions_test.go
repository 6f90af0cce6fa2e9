package log

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// txnLog is a compacted log in memory, with a clock.
type txnLog struct {
	*Log
	t        *testing.T
	fs       *disktest.FS
	cfg      Config
	now      time.Time
	warnings bytes.Buffer
}

func newTxnLog(t *testing.T, segmentBytes int64) *txnLog {
	l := &txnLog{t: t, fs: disktest.New(), cfg: smallConfig(), now: time.UnixMilli(1e12)}
	l.cfg.SegmentBytes, l.cfg.ProducerExpiry = segmentBytes, 24*time.Hour
	l.open()
	return l
}

func (l *txnLog) open() {
	var err error
	l.Log, err = Open("/t-0", l.cfg, textLogger(&l.warnings), WithFS(l.fs), WithClock(func() time.Time { return l.now }))
	l.must(err)
}

func (l *txnLog) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *txnLog) write(batches ...record.Batch) {
	l.t.Helper()
	for _, b := range batches {
		mustAppend(l.t, l.Log, 0, b)
	}
}

// seal writes batches and ends their segment.
func (l *txnLog) seal(batches ...record.Batch) {
	l.t.Helper()
	l.write(batches...)
	mustRoll(l.t, l.Log)
}

// cleanAfter lets time pass and compacts everything, with a delete retention of an hour.
func (l *txnLog) cleanAfter(d time.Duration) {
	l.t.Helper()
	l.now = l.now.Add(d)
	mustClean(l.t, l.Log, everything(l.Log))
}

// wantMarkers checks the offsets of the markers in the log.
func (l *txnLog) wantMarkers(when string, want ...int64) {
	l.t.Helper()
	var got []int64
	for _, offset := range offsets(l.t, l.Log) {
		b, err := l.Read(offset, l.End(), 1, true)
		l.must(err)
		if record.Batch(b).IsControl() {
			got = append(got, offset)
		}
	}
	if !slices.Equal(got, want) {
		l.t.Errorf("%s: markers at %v, want %v", when, got, want)
	}
}

// files returns the names and the total size of the files with a suffix.
func (l *txnLog) files(suffix string) (names []string, size int) {
	all, err := l.fs.ReadDir("/t-0")
	l.must(err)
	for _, name := range all {
		if strings.HasSuffix(name, suffix) {
			b, err := disk.ReadFile(l.fs, "/t-0/"+name)
			l.must(err)
			names, size = append(names, "/t-0/"+name), size+len(b)
		}
	}
	return names, size
}

func txnKeyed(id int64, epoch int16, sequence int32, key string) record.Batch {
	b := record.NewBuilder()
	b.SetProducer(id, epoch, sequence)
	b.SetTransactional()
	b.Add(1000, []byte(key), []byte("v"))
	return b.Bytes()
}

// After two compactions, nothing on disk depends on the number of transactions, every third of which is aborted.
//
//test:omit race portable
func TestCompactedSizeIsIndependentOfTransactions(t *testing.T) {
	for _, tt := range []struct {
		name       string
		wait       time.Duration
		next       func(i int) (id int64, epoch int16, sequence int32, markerEpoch int16)
		live, many int // producers that remain; transactions
	}{
		{"one epoch", 2 * time.Hour, func(i int) (int64, int16, int32, int16) { return 1, 0, int32(i), 0 }, 1, 10_000},
		{"an epoch per transaction", 2 * time.Hour, func(i int) (int64, int16, int32, int16) { return 1, int16(i), 0, int16(i + 1) }, 1, 10_000},
		{"offsets of a group", 2 * time.Hour, func(int) (int64, int16, int32, int16) { return 1, 0, record.NoSequence, 0 }, 1, 10_000},
		{"a producer per transaction", 25 * time.Hour, func(i int) (int64, int16, int32, int16) { return int64(i), 0, 0, 1 }, 0, 2500},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var sizes []string
			for _, n := range []int{100, tt.many} {
				l := newTxnLog(t, 64<<10)
				var last int16
				for i := range n {
					id, epoch, sequence, markerEpoch := tt.next(i)
					marker := commitOf
					if i%3 == 1 {
						marker = abortOf
					}
					l.write(txnKeyed(id, epoch, sequence, "key"), marker(id, markerEpoch, 0))
					last = markerEpoch
				}
				l.seal()
				l.cleanAfter(0)
				l.cleanAfter(tt.wait)
				_, index := l.files(logfile.TxnIndexSuffix)
				snapshots, _ := l.files(logfile.SnapshotSuffix)
				sizes = append(sizes, fmt.Sprintf("%d bytes, %d of transaction index, %d snapshots", l.Size(), index, len(snapshots)))
				if got := readCommitted(t.Fatalf, l.Log, 0, l.End()); !slices.Equal(got, []int64{l.End() - 2}) {
					t.Errorf("%d transactions: a consumer gets offsets %v of %d", n, got, l.End())
				}
				copied := copyLog(t, l.Log)
				if ps := copied.Producers(); copied.OpenTransactions() != 0 || tt.live > 0 && (len(ps) != tt.live || ps[0].Epoch != last) {
					t.Errorf("%d transactions: a new follower has the producers %+v, want epoch %d and no open transaction", n, ps, last)
				}
			}
			if sizes[0] != sizes[1] {
				t.Errorf("100 transactions leave %s, but %d leave %s", sizes[0], tt.many, sizes[1])
			}
		})
	}
}

func TestLifeOfAMarker(t *testing.T) {
	l := newTxnLog(t, 1<<20)
	l.seal(
		txnKeyed(1, 0, 0, "a"), commitOf(1, 0, 0), // 0, 1: its record stays for now
		txnKeyed(1, 0, 1, "b"), abortOf(1, 0, 0), // 2, 3
		txnKeyed(1, 0, 2, "b"), abortOf(1, 0, 0), // 4, 5: its batch stays, empty, for the sequence
		commitOf(1, 0, 0), commitOf(1, 0, 0), // 6, 7: no records; the last stays for the epoch
		keyed("v", "x"),
	)
	l.cleanAfter(0)
	l.seal(keyed("v", "x"))
	l.cleanAfter(time.Hour - time.Millisecond)
	l.wantMarkers("before the horizon", 1, 3, 5, 6, 7)

	p := everything(l.Log)
	if d, err := l.Dirt(p); err != nil || d.Due {
		t.Errorf("before the horizon: %+v, %v; want nothing due", d, err)
	}
	l.now = l.now.Add(time.Millisecond)
	if d, err := l.Dirt(p); err != nil || !d.Due {
		t.Errorf("at the horizon: %+v, %v; want a compaction due without new records", d, err)
	}
	l.seal(keyed("v", "x"))
	p = everything(l.Log)
	p.KeepMarkersBefore = 4
	mustClean(t, l.Log, p)
	l.wantMarkers("held", 1, 3, 5, 7)
	if d, err := l.Dirt(p); err != nil || d.Due {
		t.Errorf("held: %+v, %v; want nothing due", d, err)
	}
	l.cleanAfter(0)
	l.wantMarkers("released", 1, 5, 7)
	if got := mustAborted(t, l.Log, 0, l.End()); len(got) != 1 || got[0].Last != 5 {
		t.Errorf("aborted transactions %+v, want the one that ends at 5", got)
	}

	l.seal(keyed("v", "a", "x"))
	l.cleanAfter(24 * time.Hour)
	l.wantMarkers("the producer has expired, and the last batches went just now", 1, 5)
	l.cleanAfter(time.Hour)
	l.wantMarkers("an hour later")
	if names, _ := l.files(logfile.TxnIndexSuffix); len(names) > 0 {
		t.Errorf("left behind: %v", names)
	}
}

// A snapshot lists a transaction as open even after its batches are gone, and recovery may start from any
// snapshot.
func TestMarkerStaysWhileASnapshotNeedsIt(t *testing.T) {
	l := newTxnLog(t, 600)
	large := func(key string) record.Batch { return keyed(strings.Repeat("v", 250), key) } // keeps segments apart
	l.seal(large("x"), txnKeyed(1, 0, 0, "a"))
	l.seal(abortOf(1, 1, 0), large("y"))
	l.cleanAfter(0)
	l.must(l.Close())
	l.open()
	if got := mustAborted(t, l.Log, 0, l.End()); len(got) != 1 || strings.Contains(l.warnings.String(), "WARN") {
		t.Errorf("an entry that begins at a placeholder: got %+v and the log\n%s", got, &l.warnings)
	}
	l.seal(large("z"))
	l.cleanAfter(25 * time.Hour)
	l.wantMarkers("expired", 2)
	snapshots, _ := l.files(logfile.SnapshotSuffix)
	for _, name := range snapshots[1:] {
		l.must(l.fs.Remove(name))
	}
	l.open()
	if got := l.LastStable(l.End()); got != l.End() {
		t.Errorf("replayed from %s, the last stable offset is %d of %d", snapshots[0], got, l.End())
	}
}

// The power fails at each file system call of a compaction that merges segments and removes their markers.
//
//test:omit portable mutate
func TestCrashWhileMarkersAreRemoved(t *testing.T) {
	for budget := 0; ; budget++ {
		l := newTxnLog(t, 600)
		l.seal(txnKeyed(2, 0, 0, "b"), txnKeyed(2, 0, 1, "b"), abortOf(2, 1, 0), txnKeyed(1, 0, 0, "a"))
		l.seal(keyed(strings.Repeat("v", 300), "x"), abortOf(1, 1, 0), keyed("v", "x"))
		l.cleanAfter(0)
		l.seal(keyed("v", "y"))
		mustSync(t, l.Log)
		l.now = l.now.Add(25 * time.Hour)
		l.fs.Budget = budget
		_, err := l.Clean(t.Context(), everything(l.Log))
		if err == nil {
			l.fs.Budget = -1
			l.wantMarkers("compacted")
			return
		}
		l.fs.Crash(rand.New(rand.NewPCG(uint64(budget), 1)))
		segments, _ := l.files(logfile.LogSuffix)
		swaps, _ := l.files(logfile.SwapSuffix)
		if _, index := l.files(logfile.TxnIndexSuffix); len(segments) == 2 && len(swaps) == 0 && index > 0 {
			t.Fatalf("call %d: the merged segment has the transaction index of its predecessor", budget)
		}
		l.open()
		mustAborted(t, l.Log, 0, l.End())
		if got := readCommitted(t.Fatalf, l.Log, 0, l.End()); !slices.Equal(got, []int64{6, 7}) || strings.Contains(l.warnings.String(), "transaction index") {
			t.Fatalf("call %d: a consumer gets offsets %v; the log says\n%s", budget, got, &l.warnings)
		}
		snapshots, _ := l.files(logfile.SnapshotSuffix)
		for _, name := range slices.Backward(snapshots) {
			l.must(l.fs.Remove(name))
			l.open()
			if l.OpenTransactions() != 0 {
				t.Fatalf("call %d: a transaction hangs after a replay from before %s", budget, name)
			}
			for _, later := range snapshots { // recovery writes them again
				if later >= name {
					l.must(disk.RemoveIfThere(l.fs, later))
				}
			}
		}
	}
}

// A follower may still have batches of a transaction whose marker got its horizon on the leader.
func TestHorizonFromTheLeaderStartsAgain(t *testing.T) {
	l := newTxnLog(t, 1<<20)
	expired, err := abortOf(1, 1, 0).AppendWithHorizon(nil, 0, record.DefaultDecompressLimits())
	l.must(err)
	l.seal(keyed("v", "x"), txnKeyed(1, 0, 0, "a"), expired, keyed("v", "y"))
	l.cleanAfter(25 * time.Hour)
	l.wantMarkers("its batch went just now", 2)
	l.cleanAfter(time.Hour)
	l.wantMarkers("an hour later")
}

// All remembered batches of a producer may be truncated, so its last batch below the high watermark stays, even if a
// marker follows it.
func TestLastCommittedBatchStaysBeforeItsMarker(t *testing.T) {
	l := newTxnLog(t, 1<<20)
	l.seal(txnKeyed(1, 0, 0, "a"), abortOf(1, 0, 0))
	p := everything(l.Log)
	for i := range int32(5) {
		l.write(txnKeyed(1, 0, 1+i, "a"))
	}
	mustClean(t, l.Log, p)
	l.must(l.Truncate(p.UpTo))
	if ps := copyLog(t, l.Log).Producers(); len(ps) != 1 || ps[0].LastSequence != 0 {
		t.Errorf("a new follower has the producers %+v, want one at sequence 0", ps)
	}
}
