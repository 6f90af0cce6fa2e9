package log

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// recoveryCase is a directory that recovery accepts.
type recoveryCase struct {
	name       string
	log        *storedLog
	warnings   []string
	start, end int64 // only for lossyRecoveries
}

// losslessRecoveries lists directories from which all of s can be restored.
func losslessRecoveries(s *storedLog) (cases []recoveryCase) {
	add := func(name string, log *storedLog, warnings ...string) {
		cases = append(cases, recoveryCase{name: name, log: log, warnings: warnings})
	}
	const rebuilt, rebuiltTxns = "rebuilding index", "rebuilding transaction index"
	index, times, txns := storedName(30, ".index"), storedName(30, ".timeindex"), storedName(20, ".txnindex")
	add("closed", s)
	add("killed", s.edited(notClosed))
	add("never synced", s.edited(notClosed, withCheckpoint(logfile.Checkpoint{Start: 10}), withoutFiles("index"), withoutFiles(logfile.EpochsFile)))
	add("salvaged needlessly", s.edited(salvaged))
	add("salvaged checkpoint", s.edited(salvaged, withFile(logfile.CheckpointFile, []byte("x"))), "skipping a damaged file")
	add("leftover files", s.edited(withFile(storedName(50, ".index"), nil), withFile("log-checkpoint.tmp", nil)))
	add("no snapshots", s.edited(withoutFiles(".snapshot")))
	add("torn snapshot", s.edited(withFile(storedName(40, ".snapshot"), []byte("x"))), "ignoring producer snapshot")
	add("no time index", s.edited(withoutFiles(times)), rebuilt)
	add("torn index", s.edited(withFile(index, s.files[index][:9])), rebuilt)
	add("wrong offset in the index", s.edited(withNumber(index, 24, 7)), rebuilt)
	add("wrong timestamp in the index", s.edited(withNumber(times, 16, 9999)), rebuilt)
	add("time entry after its segment", s.edited(withNumber(times, 16, 1), withNumber(times, 20, 10)), rebuilt)
	add("torn transaction index", s.edited(withFile(txns, s.files[txns][:40])), rebuiltTxns)
	add("marker after its segment", s.edited(withNumber(txns, 2*34+22, 30)), rebuiltTxns)
	add("torn transaction index, killed", s.edited(notClosed, withFile(storedName(10, ".txnindex"), []byte("x"))))
	add("point at the base", s.edited(killedAfterPoint(30, 0, 0)))
	add("point at the base with an entry", s.edited(killedAfterPoint(30, 0, 1)), rebuilt)
	add("point without entries", s.edited(killedAfterPoint(35, 0, 0)))
	add("point with entries", s.edited(killedAfterPoint(35, 2, 2)))
	add("point at the end", s.edited(killedAfterPoint(40, 4, 2)))
	add("point with missing entries", s.edited(killedAfterPoint(40, 5, 2)), rebuilt)
	add("point before its last entry", s.edited(killedAfterPoint(34, 2, 2)), rebuilt)
	add("point with a wrong offset", s.edited(killedAfterPoint(35, 2, 2), withNumber(index, 8, 3)), rebuilt)
	add("point with a wrong timestamp", s.edited(killedAfterPoint(35, 2, 2), withNumber(times, 16, 9999)), rebuilt)
	return cases
}

// lossyRecoveries lists directories in which the segments of s change.
func lossyRecoveries(s *storedLog) (cases []recoveryCase) {
	add := func(name string, start, end int64, log *storedLog, warnings ...string) {
		cases = append(cases, recoveryCase{name, log, warnings, start, end})
	}
	size := int64(len(s.files[segmentName(30)]))
	dropped := func(n int64) string { return fmt.Sprintf("dropped_bytes=%d\n", n) }
	unsynced := s.edited(notClosed, withCheckpoint(logfile.Checkpoint{Start: 10}))
	add("new", 0, 0, s.edited(withoutFiles("")))
	add("torn tail", 10, 35, s.edited(notClosed, withBatchField(35, batchCRCField, 0)), dropped(size-s.position[35]))
	add("torn first batch", 10, 30, s.edited(notClosed, withBatchField(30, batchCRCField, 0)), dropped(size))
	add("torn marker at the point", 30, 35, s.edited(onlyLastSegment(30), killedAfterPoint(35, 2, 2), withBatchField(35, batchCRCField, 0)), dropped(size-s.position[35]), "rebuilding transaction index")
	add("torn marker at the start", 35, 35, s.edited(onlyLastSegment(35), killedAfterPoint(35, 2, 2), withBatchField(35, batchCRCField, 0)), dropped(size-s.position[35]))
	add("empty segment at the point", 10, 30, s.edited(killedAfterPoint(30, 0, 0), withFile(segmentName(30), nil)))
	add("damaged index of deleted transactions", 40, 40, s.edited(onlyLastSegment(40), killedAfterPoint(40, 4, 2), withNumber(storedName(30, ".txnindex"), 0, -1)))
	add("gap before an epoch", 10, 40, s.edited(notClosed, withCheckpoint(logfile.Checkpoint{Start: 10, Gaps: true}),
		withFile(segmentName(20), slices.Concat(s.files[segmentName(20)][:s.position[26]], s.files[segmentName(20)][s.position[28]:]))))
	add("torn sealed segment", 10, 22, unsynced.edited(withBatchField(22, batchCRCField, 0)), dropped(2*size-s.position[22]))
	add("missing unsynced segment", 10, 20, unsynced.edited(withoutFiles(segmentName(20))), dropped(size))
	add("interrupted deletion", 20, 40, s.edited(withCheckpoint(logfile.Checkpoint{Start: 20, RecoveryPoint: 30}), withFile(storedName(10, ".txnindex"), make([]byte, 35))))
	add("start at the end", 40, 40, s.edited(withCheckpoint(logfile.Checkpoint{Start: 40, RecoveryPoint: 30, Gaps: true})))
	add("start in a gap after the end", 50, 50, s.edited(withCheckpoint(logfile.Checkpoint{Start: 50, Gaps: true})))
	add("start in a gap after an empty segment", 15, 15, s.edited(withoutFiles("0."), withFile(segmentName(10), nil), withCheckpoint(logfile.Checkpoint{Start: 15, RecoveryPoint: 10, Gaps: true})))
	add("interrupted swap", 10, 40, s.edited(interruptedSwap), "rebuilding index")
	add("salvaged middle", 10, 24, s.edited(salvaged, withBatchField(24, batchCRCField, 0)), "first damage", "end_offset=24 known_end_offset=30")
	add("salvaged all that was durable", 10, 30, s.edited(salvaged, withBatchField(30, batchCRCField, 0)), "first damage")
	add("salvaged falling epoch", 10, 34, s.edited(salvaged, withBatchField(34, batchEpochField, 1)), "not between 2 and 2")
	add("salvaged without the first segment", 20, 40, s.edited(salvaged, withoutFiles(segmentName(10))), "start_offset=20 known_start_offset=10")
	add("salvaged without segments", 10, 10, s.edited(salvaged, withoutFiles(".log")), "end_offset=10 known_end_offset=30")
	add("salvaged nothing", 0, 0, s.edited(salvaged, withoutFiles(".log"), withFile(logfile.CheckpointFile, []byte("x"))), "skipping a damaged file")
	return cases
}

// onlyLastSegment deletes the sealed segments, which a log without a committer would scan.
func onlyLastSegment(start int64) storedEdit {
	return func(s *storedLog) {
		*s = *s.edited(withoutFiles("10."), withoutFiles("20."), withCheckpoint(logfile.Checkpoint{Start: start, RecoveryPoint: 30}))
	}
}

// interruptedSwap leaves a compacted segment that replaces the first two.
func interruptedSwap(s *storedLog) {
	for _, suffix := range []string{".log", ".txnindex"} {
		s.files[storedName(10, suffix)+logfile.SwapSuffix] = slices.Concat(s.files[storedName(10, suffix)], s.files[storedName(20, suffix)])
	}
	s.files[storedName(10, ".index")+logfile.SwapSuffix] = nil
	s.files[storedName(10, ".timeindex")+logfile.SwapSuffix] = nil
}

func TestRecoveryRestoresTheWritersState(t *testing.T) {
	for _, tt := range losslessRecoveries(newStoredLog(t)) {
		t.Run(tt.name, func(t *testing.T) {
			l, fsys := tt.log.mustRecover(t)
			if got, want := describeSegments(l)+describeRecords(t, l), tt.log.segments+tt.log.records; got != want {
				t.Errorf("got\n%swant\n%s", got, want)
			}
			fsys.wantWarnings(t, tt.warnings...)
			must.NoError(t, l.Close())
			if fsys.openFiles != 0 {
				t.Errorf("%d files remain open", fsys.openFiles)
			}
		})
	}
}

func TestRecoveryReportsWhatItDropsAndIsDurable(t *testing.T) {
	s := newStoredLog(t)
	for _, tt := range lossyRecoveries(s) {
		t.Run(tt.name, func(t *testing.T) {
			l, fsys := tt.log.mustRecover(t)
			if l.Start() != tt.start || l.End() != tt.end {
				t.Errorf("offsets %d to %d, want %d to %d", l.Start(), l.End(), tt.start, tt.end)
			}
			if a := l.pub.view.Load().active(); a.firstSeen.IsZero() != (a.size.Load() == 0) {
				t.Errorf("a segment of %d bytes ages from %v", a.size.Load(), a.firstSeen)
			}
			want := describeRecords(t, l)
			fsys.Crash(nothing{})
			l, err := s.recoverFrom(fsys)
			must.NoError(t, err)
			if got := describeRecords(t, l); got != want {
				t.Errorf("after a power cut: got\n%swant\n%s", got, want)
			}
			fsys.wantWarnings(t, tt.warnings...)
		})
	}
}

// failEachRecoveryCall fails each file system call of a recovery once. Recovery must return that error and
// close its files, and the next attempt must have the usual result.
func failEachRecoveryCall(t *testing.T, s *storedLog) {
	l, fsys := s.mustRecover(t)
	calls := slices.Clone(fsys.calls)
	want := describeRecords(t, l)
	for i, call := range calls {
		fsys := s.mount(t)
		fsys.failAt = i + 1
		l, err := s.recoverFrom(fsys)
		// Recovery has fallbacks for the marker, for a segment's age and for an index it cannot check.
		optional := strings.HasSuffix(call, logfile.CleanFile) && !strings.HasPrefix(call, "remove") ||
			strings.HasPrefix(call, "read") && (strings.HasSuffix(call, ".log") || strings.HasSuffix(call, ".index"))
		if err != nil || !optional {
			if !errors.Is(err, disktest.ErrDisk) || fsys.openFiles != 0 {
				t.Fatalf("call %d, %s: got %v and %d open files", i, call, err, fsys.openFiles)
			}
			wantOnlyCleanup(t, err, fsys.calls[i+1:])
			if l, err = s.recoverFrom(fsys); err != nil {
				t.Fatalf("after call %d, %s: %v", i, call, err)
			}
		}
		if got := describeRecords(t, l); got != want {
			t.Fatalf("after call %d, %s: got\n%swant\n%s", i, call, got, want)
		}
	}
}

//test:omit race portable
func TestDiskErrorDuringRecoveryLosesNothing(t *testing.T) {
	slow.Test(t)
	s := newStoredLog(t)
	for _, tt := range append(losslessRecoveries(s), lossyRecoveries(s)...) {
		t.Run(tt.name, func(t *testing.T) { failEachRecoveryCall(t, tt.log) })
	}
}

func TestRecoveryLocatesDamage(t *testing.T) {
	s := newStoredLog(t)
	epochs := func(second, third int64) storedEdit {
		return withFile(logfile.EpochsFile, logfile.EncodeEpochs([]logfile.EpochStart{{Start: 10}, {Epoch: 1, Start: second}, {Epoch: 2, Start: third}}))
	}
	last, swap := segmentName(30), segmentName(10)+logfile.SwapSuffix
	for _, tt := range []struct {
		log      *storedLog
		file     string
		position int64
		reason   string
	}{
		{s.edited(withoutFiles(".log")), segmentName(10), 0, "no segment exists"},
		{s.edited(withoutFiles(segmentName(10))), segmentName(10), 0, "first file begins at 20"},
		{s.edited(withCheckpoint(logfile.Checkpoint{Start: 41})), last, int64(len(s.files[last])), "up to at least 41"},
		{s.edited(withBatchField(39, batchOffsetField, 38)), last, s.position[39], "previous one ends with 38"},
		{s.edited(withBatchField(39, batchOffsetField, 30+1<<31)), last, s.position[39], "too far beyond"},
		{s.edited(withBatchField(39, batchOffsetField, 29+1<<31)), last, int64(len(s.files[last])), "instead of 40"},
		{s.edited(notClosed, withBatchField(12, batchEpochField, 1)), segmentName(10), s.position[12], "says 0"},
		{s.edited(killedAfterPoint(38, 2, 2), withBatchField(36, batchMagicField, 0)), last, s.position[36], "magic"},
		{s.edited(epochs(13, 28)), logfile.EpochsFile, 0, "assigns offset 13 to leader epoch 1"},
		{s.edited(epochs(15, 28)), logfile.EpochsFile, 0, "assigns offset 14 to leader epoch 0"},
		{s.edited(epochs(14, 27)), logfile.EpochsFile, 0, "assigns offset 27 to leader epoch 2"},
		{s.edited(epochs(14, 29)), logfile.EpochsFile, 0, "assigns offset 28 to leader epoch 1"},
		{s.edited(withBatchField(12, batchOffsetField, 11), interruptedSwap), swap, s.position[12], "offset 11, before 12"},
	} {
		_, err := tt.log.recoverFrom(tt.log.mount(t))
		got, ok := errors.AsType[*CorruptError](err)
		if !ok || got.File != "/t/"+tt.file || got.Offset != tt.position || !strings.Contains(got.Reason, tt.reason) {
			t.Errorf("got %v, want %q at byte %d of %s", err, tt.reason, tt.position, tt.file)
		}
	}
}

func TestRecoverySyncsOnlyWhatIsInDoubt(t *testing.T) {
	s := newStoredLog(t)
	tail := s.edited(onlyLastSegment(30),
		withFile(logfile.EpochsFile, logfile.EncodeEpochs([]logfile.EpochStart{{Epoch: 2, Start: 30}})))
	size := int64(len(s.files[segmentName(30)]))
	for name, tt := range map[string]struct {
		log            *storedLog
		syncs, message string
	}{
		"closed":                 {log: s},
		"no snapshots":           {log: s.edited(withoutFiles(".snapshot")), syncs: "20.snapshot 30.snapshot"},
		"old snapshot":           {log: s.edited(withoutFiles("40.snapshot"))},
		"snapshot after the end": {log: s.edited(withFile(storedName(41, ".snapshot"), nil)), syncs: "dir"},
		"torn transaction index": {log: s.edited(withFile(storedName(30, ".txnindex"), []byte("x"))), syncs: "30.txnindex.tmp dir"},
		"point": {
			tail.edited(killedAfterPoint(35, 2, 2)), "40.snapshot 30.txnindex.tmp dir 30.log dir", fmt.Sprintf(" bytes=%d\n", size-s.position[35]),
		},
		"all markers torn": {
			tail.edited(notClosed, withoutFiles("40.snapshot"), withBatchField(33, batchCRCField, 0)), "dir 30.log dir", fmt.Sprintf(" bytes=%d\n", size),
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, fsys := tt.log.mustRecover(t)
			fsys.wantCalls(t, "sync", tt.syncs)
			if !strings.Contains(fsys.messages.String(), tt.message) {
				t.Errorf("logged %s, want %q", &fsys.messages, tt.message)
			}
			fsys.calls = nil
			mustAppend(t, l, 2, batchOf(1, "r", 1))
			must.NoError(t, l.pub.view.Load().active().times.syncFlushed())
			mustRoll(t, l)
			mustSync(t, l)
			fsys.wantCalls(t, "sync", fmt.Sprintf("30.log 30.index 30.timeindex %d.snapshot dir log-checkpoint.tmp dir %[1]d.log", l.End()))
		})
	}
}

func TestAbortsAroundTheRecoveryPointAreIndexedOnce(t *testing.T) {
	s := newStoredLog(t)
	l, _ := s.mustRecover(t)
	for _, start := range []int64{30, 37} {
		want := mustAborted(t, l, start, 40)
		tail := s.edited(onlyLastSegment(start))
		for point := int64(30); point <= 40; point++ {
			l, fsys := tail.edited(killedAfterPoint(point, 0, 0)).mustRecover(t)
			if got := mustAborted(t, l, start, 40); !slices.Equal(got, want) {
				t.Errorf("start %d, point %d: got %v, want %v", start, point, got, want)
			}
			fsys.wantWarnings(t)
		}
	}
}

func TestDamageBeforeThePointIsLeftToReaders(t *testing.T) {
	l, _ := newStoredLog(t).edited(killedAfterPoint(40, 4, 2), withBatchField(39, batchCRCField, 0)).mustRecover(t)
	if _, err := l.Read(39, 40, 1000, true); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v, want ErrDamaged", err)
	}
}

func TestCommittedLogScansFromItsRecoveryPoint(t *testing.T) {
	s := newStoredLog(t)
	for point, want := range map[int64]string{
		20: "20.index 20.timeindex 30.index 30.timeindex",
		40: "30.index 30.timeindex", // the last segment is always scanned
	} {
		w := openCommitted(t, disktest.New(), 0, nil)
		fsys := s.edited(notClosed, withCheckpoint(logfile.Checkpoint{Start: 10, RecoveryPoint: point})).mount(t)
		l := open(t, "/t", storedConfig(), WithFS(fsys), WithClock(storedClock), WithTopicID([16]byte{1}), WithCommitter(w.c, 0))
		must.NoError(t, errors.Join(l.Close(), w.close()))
		fsys.calls = slices.DeleteFunc(fsys.calls, func(call string) bool { return !strings.HasSuffix(call, "index") })
		fsys.wantCalls(t, "truncate", want)
	}
}

func TestInterruptedSwapReplacesItsSegments(t *testing.T) {
	l, fsys := newStoredLog(t).edited(interruptedSwap).mustRecover(t)
	if n := len(l.pub.view.Load().segments); n != 2 || !strings.Contains(fsys.messages.String(), "base_offset=10 end_offset=30 segments=2") {
		t.Errorf("%d segments remain; logged %s", n, &fsys.messages)
	}
}

func TestCloseReportsEveryDiskError(t *testing.T) {
	s := newStoredLog(t)
	for _, changed := range []bool{false, true} {
		for n := 1; ; n++ {
			l, fsys := s.mustRecover(t)
			if changed {
				mustAppend(t, l, 3, batchOf(1, "r", 3000))
			}
			want := describeRecords(t, l)
			l.pub.view.Load().segments[0].distrustIndex()
			fsys.calls, fsys.failAt = nil, n
			err := l.Close()
			if len(fsys.calls) < n {
				must.NoError(t, err)
				break
			}
			if !errors.Is(err, disktest.ErrDisk) || fsys.openFiles != 0 {
				t.Fatalf("%s: got %v and %d open files", fsys.calls[n-1], err, fsys.openFiles)
			}
			wantOnlyCleanup(t, err, fsys.calls[n:])
			l, err = s.recoverFrom(fsys)
			must.NoError(t, err)
			if got := describeRecords(t, l); got != want {
				t.Fatalf("%s: got\n%swant\n%s", fsys.calls[n-1], got, want)
			}
		}
	}
}

func TestIdleLogIsNotFlushedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := disktest.New()
		w := openCommitted(t, fsys, 1, nil)
		setSyncMode(t, w.logs[0], SyncOS)
		mustAppend(t, w.logs[0], 0, batchOf(1, "r", 1))
		must.NoError(t, w.c.FlushLogs())
		synctest.Wait()
		before := fsys.Syncs
		must.NoError(t, w.c.FlushLogs())
		synctest.Wait()
		if fsys.Syncs != before {
			t.Errorf("%d needless syncs", fsys.Syncs-before)
		}
		must.NoError(t, w.close())
	})
}
