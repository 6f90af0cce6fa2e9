package log

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/protocol/record"
)

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// sealed fixes the trailing checksum of a small file.
func sealed(b []byte) []byte {
	before, _, ok := bytes.CutLast(b, []byte("crc "))
	if !ok {
		return b
	}
	return fmt.Appendf(slices.Clone(before), "crc %08x\n", checksum(before))
}

// sealedSnapshot fixes the checksum of a producer snapshot.
func sealedSnapshot(b []byte) []byte {
	const snapshotCRCAt, snapshotBodyAt = 2, 6
	if len(b) < snapshotBodyAt {
		return b
	}
	b = slices.Clone(b)
	binary.BigEndian.PutUint32(b[snapshotCRCAt:], checksum(b[snapshotBodyAt:]))
	return b
}

// sealedLog fixes the checksums of batches.
func sealedLog(b []byte) []byte {
	const crcAt, coveredAt = 17, 21
	b = slices.Clone(b)
	for batch, err := range record.Split(b) {
		if err == nil {
			binary.BigEndian.PutUint32(batch[crcAt:], checksum(batch[coveredAt:]))
		}
	}
	return b
}

// FuzzRecovery opens a log with arbitrary file contents. With seal, the checksums are fixed first so that the input
// reaches the code behind them. The log must either be rejected, or be readable and accept appends.
func FuzzRecovery(f *testing.F) {
	two := append(append([]byte(nil), batchOf(2, "r", 1)...), batchOf(1, "s", 2)...)
	record.Batch(two[len(batchOf(2, "r", 1)):]).SetBaseOffset(2)
	f.Add(two, []byte{}, []byte{}, []byte{}, []byte("0\n1\n0 0\n"), logfile.Checkpoint{}.Encode(), []byte(nil), false)
	f.Add(two, []byte{0, 0, 0, 2, 0, 0, 0, 80}, make([]byte, 12), producer.NewState(DefaultConfig().producerLimits()).Snapshot(), []byte("0\n0\n"), logfile.Checkpoint{Start: 1}.Encode(), logfile.CleanMarker{End: 3, ActiveBase: 0, ActiveSize: int64(len(two))}.Encode(), false)
	written := sealedLog(slices.Concat(producerBatchOf(2, "r", 7, 0, 0), txnBatchOf(1, "s", 8, 0, 0), txnBatchOf(1, "t", 8, 0, 1)))
	ps, end := producer.NewState(DefaultConfig().producerLimits()), int64(0)
	for b := range record.Split(written) {
		b.SetBaseOffset(end)
		if end = b.LastOffset() + 1; end <= 2 {
			if _, _, err := ps.Apply(b, time.Time{}); err != nil {
				f.Fatal(err)
			}
		}
	}
	f.Add(written, []byte{}, []byte{}, ps.Snapshot(), []byte("0\n1\n0 0\n"), logfile.Checkpoint{Gaps: true}.Encode(), []byte(nil), true)
	f.Fuzz(func(t *testing.T, log, index, times, snapshot, epochs, check, clean []byte, seal bool) {
		if seal {
			log, snapshot, check, clean = sealedLog(log), sealedSnapshot(snapshot), sealed(check), sealed(clean)
		}
		fsys := disktest.New()
		for name, b := range map[string][]byte{
			logfile.Name("/t", 0, logfile.LogSuffix): log, logfile.Name("/t", 0, logfile.IndexSuffix): index, logfile.Name("/t", 0, logfile.TimeIndexSuffix): times,
			logfile.Name("/t", 2, logfile.SnapshotSuffix): snapshot, "/t/" + logfile.EpochsFile: epochs, "/t/" + logfile.CheckpointFile: check, "/t/" + logfile.CleanFile: clean,
		} {
			if len(b) == 0 && name != logfile.Name("/t", 0, logfile.LogSuffix) {
				continue
			}
			if err := disk.WriteFile(fsys, name, b, true); err != nil {
				t.Fatal(err)
			}
		}
		l, err := Open("/t", smallConfig(), slog.New(slog.DiscardHandler), WithFS(fsys))
		if err != nil {
			return
		}
		end := l.End()
		if _, err := l.Read(l.Start(), end, 1<<16, true); err != nil {
			t.Logf("read: %v", err) // a clean log is trusted; corruption is detected on read
		}
		if _, err := l.AppendAsLeader(math.MaxInt32, batchOf(1, "new", 1), AppendOptions{}); err != nil {
			t.Fatalf("append: %v", err)
		}
		if b, err := l.Read(end, end+1, 1<<16, true); err != nil || len(b) == 0 {
			t.Fatalf("reading the appended batch: %d bytes, %v", len(b), err)
		}
		if err := l.Close(); err != nil {
			t.Fatalf("close: %v", err)
		}
	})
}

// FuzzDecoders decodes arbitrary bytes, with a valid checksum, as each of the small files.
func FuzzDecoders(f *testing.F) {
	f.Add(producer.NewState(DefaultConfig().producerLimits()).Snapshot())
	f.Add([]byte("0\n2\n1 0\n3 17\n"))
	f.Add(logfile.Checkpoint{Start: 3, RecoveryPoint: 2, Gaps: true, Clean: 1}.Encode())
	f.Add(logfile.CleanMarker{End: 3, ActiveBase: 0, ActiveSize: 152}.Encode())
	f.Add(logfile.EncodeTopicID([16]byte{1}))
	f.Fuzz(func(t *testing.T, b []byte) {
		ps := producer.NewState(DefaultConfig().producerLimits())
		if err := ps.Load(sealedSnapshot(b), time.Time{}); err == nil && len(ps.Describe()) > len(b) {
			t.Error("more entries than bytes")
		}
		if epochs, err := logfile.DecodeEpochs(b); err == nil {
			if again, err := logfile.DecodeEpochs(logfile.EncodeEpochs(epochs)); err != nil || len(again) != len(epochs) {
				t.Errorf("round trip of %v: %v, %v", epochs, again, err)
			}
		}
		fsys := disktest.New()
		for _, name := range []string{logfile.CheckpointFile, logfile.CleanFile, logfile.MetadataFile} {
			if err := disk.WriteFile(fsys, "/t/"+name, sealed(b), false); err != nil {
				t.Fatal(err)
			}
		}
		refused := func(err error) {
			if _, newer := errors.AsType[*disk.VersionError](err); !newer { // the checksum is valid, so that is no damage
				wantRefused(t, err)
			}
		}
		if c, err := logfile.ReadCheckpoint(fsys, "/t"); err != nil {
			refused(err)
		} else if c.Start < 0 || c.RecoveryPoint < 0 || c.Clean < 0 {
			t.Errorf("read %+v", c)
		}
		logfile.ReadCleanMarker(fsys, "/t")
		if _, _, err := logfile.ReadTopicID(fsys, "/t"); err != nil {
			refused(err)
		}
	})
}

// FuzzTxnIndex reads a transaction index with arbitrary contents.
func FuzzTxnIndex(f *testing.F) {
	e := AbortedTransaction{ProducerID: 1, First: 2, Last: 5, LastStable: 6}.Encode()
	f.Add(e[:], int64(3))
	f.Add(append(e[:], e[:]...), int64(0))
	f.Fuzz(func(t *testing.T, b []byte, from int64) {
		fsys := disktest.New()
		if err := disk.WriteFile(fsys, logfile.Name("/", 0, logfile.TxnIndexSuffix), b, false); err != nil {
			t.Fatal(err)
		}
		x := &txnIndex{location: &location{dir: &directory{fsys: fsys, path: "/"}}}
		usable, err := x.load(0, 1000)
		if err != nil {
			t.Fatal(err)
		}
		last := int64(-1)
		_, err = x.each(from, func(a AbortedTransaction) bool {
			if usable && (a.Last <= last || a.Last < from) {
				t.Errorf("%+v after a marker at %d, from %d", a, last, from)
			}
			last = a.Last
			return false
		})
		if usable && err != nil {
			t.Fatal(err)
		}
		if err := x.replace([]AbortedTransaction{{ProducerID: 1, First: 2, Last: 3, LastStable: 4}}); err != nil || x.count() != 1 {
			t.Fatalf("replace: %v, %d entries", err, x.count())
		}
	})
}

// FuzzIndex searches indexes with arbitrary contents, both standalone and in a cleanly closed log. The log must return
// all appended records, rebuilding its indexes if necessary.
func FuzzIndex(f *testing.F) {
	names, files, want := damagedLog(f)
	offsets, times := "/t/"+names[slices.IndexFunc(names, isIndex(logfile.IndexSuffix))], "/t/"+names[slices.IndexFunc(names, isIndex(logfile.TimeIndexSuffix))]
	f.Add([]byte{0, 0, 0, 2, 0, 0, 0, 80, 0, 0, 0, 9, 0, 0, 1, 0}, []byte{}, uint32(5))
	f.Add(files[filepath.Base(offsets)], files[filepath.Base(times)], uint32(3))
	f.Add(bytes.Repeat([]byte{0, 0, 0, 7, 0, 0, 0, 90}, 3*pageEntries), []byte{}, uint32(7)) // more than one read returns
	f.Fuzz(func(t *testing.T, offsetIndex, timeIndex []byte, at uint32) {
		lookUp(t, offsetIndex, logfile.OffsetEntrySize, at)
		lookUp(t, timeIndex, logfile.TimeEntrySize, at)
		fsys := disktest.New()
		for name, b := range files {
			putFile(t, fsys, "/t/"+name, b)
		}
		putFile(t, fsys, offsets, offsetIndex)
		putFile(t, fsys, times, timeIndex)
		l, err := Open("/t", smallConfig(), slog.New(slog.DiscardHandler), WithFS(fsys), WithTopicID([16]byte{1}))
		if err != nil {
			t.Fatal(err)
		}
		if offset, _, _, found, err := l.OffsetForTime(int64(at)); err != nil || found != (at <= 1000) || found && offset != 0 {
			t.Fatalf("time %d is at offset %d, %v, %v", at, offset, found, err) // all records have timestamp 1000
		}
		if !readAgainst(t, l, want, true, slices.Equal[[]byte]) {
			t.Fatal("a damaged index caused a read to fail")
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	})
}

// isIndex finds the first segment's file with that suffix.
func isIndex(suffix string) func(name string) bool {
	return func(name string) bool { return strings.HasSuffix(name, suffix) }
}

// lookUp searches a standalone index and appends to it.
func lookUp(t *testing.T, b []byte, width int, at uint32) {
	t.Helper()
	fsys := disktest.New()
	putFile(t, fsys, "/i", b)
	x := newIndex((*filecache.Cache)(nil).LazyCreate(fsys, "/i"), width, len(b)/width)
	if _, err := x.last(func(e logfile.IndexEntry) bool { return e.Relative > at }); err != nil {
		t.Fatal(err)
	}
	if err := x.append(make([]byte, width)); err != nil || x.count() != len(b)/width+1 {
		t.Fatalf("append: %v, %d entries", err, x.count())
	}
}
