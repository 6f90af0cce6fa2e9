package log

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// TestUnsafeTruncate corrupts, shortens or removes files of a cleanly closed log and forces it open. The log keeps the
// batches before the first corruption, or all of them if no segment was hit, and opens normally afterwards.
//
//test:omit race portable mutate
func TestUnsafeTruncate(t *testing.T) {
	slow.Test(t)
	names, files, want := damagedLog(t)
	for seed := range uint64(2000) {
		rnd := rand.New(rand.NewPCG(seed, 4))
		fsys := disktest.New()
		damaged := map[string]bool{}
		for range 1 + rnd.IntN(3) {
			damaged[names[rnd.IntN(len(names))]] = true
		}
		delete(damaged, logfile.MetadataFile) // nothing else identifies the owner of these records
		if damaged[logfile.CheckpointFile] {  // records whether offsets may have gaps; without it a corrupt offset is trusted
			damaged = map[string]bool{logfile.CheckpointFile: true}
		}
		lost := seed%50 == 0 // all segments
		if lost {
			damaged = map[string]bool{logfile.EpochsFile: true}
		}
		whole := record.Batch(want[len(want)-1]).LastOffset() + 1 // before the first segment that was hit
		for _, name := range names {
			b := slices.Clone(files[name])
			if base, ok := logfile.ParseName(name, logfile.LogSuffix); ok && damaged[name] {
				whole = min(whole, base)
			}
			switch {
			case lost && strings.HasSuffix(name, logfile.LogSuffix):
				continue
			case !damaged[name]:
			case rnd.IntN(4) == 0:
				continue // removed
			case rnd.IntN(3) == 0:
				b = b[:rnd.IntN(len(b)+1)]
			case len(b) > 0:
				b[rnd.IntN(len(b))] ^= byte(1 + rnd.IntN(255))
			}
			must.NoError(t, disk.WriteFile(fsys, "/t/"+name, b, true))
		}
		open := func(opts ...Option) (*Log, error) {
			return Open("/t", smallConfig(), slog.New(slog.DiscardHandler), append(opts, WithFS(fsys), WithTopicID([16]byte{1}))...)
		}
		l, err := open(WithUnsafeTruncate(damagedEpoch))
		if err != nil {
			t.Fatalf("seed %d, %v: %v", seed, damaged, err)
		}
		readAgainst(t, l, want, false, equalExceptEpoch)
		if first := slices.Index(names, segmentName(0)); l.Start() == 0 && first >= 0 && !lost && l.End() < whole {
			t.Errorf("seed %d, %v: the log ends at %d, but it is intact up to %d", seed, damaged, l.End(), whole)
		}
		end := l.End()
		if seed%4 == 0 { // crash immediately
			fsys.Kill()
			if l, err = open(); err != nil || l.End() != end {
				t.Fatalf("seed %d, %v: after a crash: %v", seed, damaged, err)
			}
		}
		mustAppend(t, l, damagedEpoch+1, batchOf(1, "new", 1))
		must.NoError(t, l.Close())
		if l, err = open(); err != nil {
			t.Fatalf("seed %d, %v: reopen: %v", seed, damaged, err)
		}
		if l.End() != end+1 {
			t.Errorf("seed %d: the log ends at %d, want %d", seed, l.End(), end+1)
		}
		must.NoError(t, l.Close())
		if t.Failed() {
			return
		}
	}
}

func segmentName(base int64) string { return filepath.Base(logfile.Name("", base, logfile.LogSuffix)) }

// TestUnsafeTruncateForgetsFrames corrupts checkpointed data. Opening fails with an error that explains how to proceed.
// Once the log is truncated, neither its recovery point nor commit log frames restore or require the lost records.
func TestUnsafeTruncateForgetsFrames(t *testing.T) {
	fsys := disktest.New()
	w := openCommitted(t, fsys, 1, nil)
	l := w.logs[0]
	name := l.pub.view.Load().active().name()
	size := int64(len(batchOf(2, "r", 1)))
	for i := range 4 {
		mustAppend(t, l, 0, batchOf(2, "r", 1))
		mustSync(t, l)
		if i == 2 {
			must.NoError(t, w.c.CheckpointAll())
		}
	}
	w.die(fsys)
	flipByte(t, fsys, name, size+70)
	flipByte(t, fsys, name, size+16) // the magic
	_, err := tryCommitted(fsys, 1, nil)
	if corrupt, ok := errors.AsType[*CorruptError](err); !ok || corrupt.Offset != size || !strings.Contains(err.Error(), "--unsafe-truncate") {
		t.Fatalf("got %v, want a damage error that suggests --unsafe-truncate", err)
	}
	w = openCommitted(t, fsys, 1, nil, WithUnsafeTruncate(0))
	if got := offsets(t, w.logs[0]); !slices.Equal(got, []int64{0}) {
		t.Errorf("batches at %v, want the one before the damage", got)
	}
	mustAppend(t, w.logs[0], 0, batchOf(1, "s", 1))
	mustSync(t, w.logs[0])
	w.die(fsys)
	w = openCommitted(t, fsys, 1, nil)
	if got := offsets(t, w.logs[0]); !slices.Equal(got, []int64{0, 2}) {
		t.Errorf("batches at %v after a crash", got)
	}
	b, err := w.logs[0].Read(2, 3, 1<<10, true)
	if err != nil || record.Batch(b).Count() != 1 {
		t.Errorf("reading the batch appended after truncation: %d bytes, %v", len(b), err)
	}
	must.NoError(t, w.close())
}

// TestUnsafeTruncateWithoutCheckpoint corrupts the log-checkpoint before frames are redone. The log then starts at its
// first segment, and deleted segments stay deleted.
func TestUnsafeTruncateWithoutCheckpoint(t *testing.T) {
	fsys := disktest.New()
	w := openCommitted(t, fsys, 1, nil)
	l := w.logs[0]
	mustAppend(t, l, 0, batchOf(1, "r", 1))
	l.writer.mu.Lock()
	err := l.writer.roll()
	l.writer.mu.Unlock()
	must.NoError(t, errors.Join(err, l.SetStart(1)))
	mustAppend(t, l, 0, batchOf(1, "r", 1))
	mustSync(t, l)
	w.die(fsys)
	putFile(t, fsys, "/data/t-0/"+logfile.CheckpointFile, []byte("rubbish"))
	if _, err := tryCommitted(fsys, 1, nil); err == nil || !strings.Contains(err.Error(), "--unsafe-truncate") {
		t.Fatalf("got %v, want a damage error that suggests --unsafe-truncate", err)
	}
	w = openCommitted(t, fsys, 1, func(c *wal.CommitConfig) { c.UnsafeTruncate = true }, WithUnsafeTruncate(0))
	if got := offsets(t, w.logs[0]); !slices.Equal(got, []int64{1}) {
		t.Errorf("batches at %v, want the one that was not deleted", got)
	}
	must.NoError(t, w.close())
}

// TestUnsafeTruncateDropsADamagedSwap simulates a crash that leaves a corrupt compacted segment next to the segments it
// was meant to replace.
func TestUnsafeTruncateDropsADamagedSwap(t *testing.T) {
	fsys := disktest.New()
	l := open(t, "/t", smallConfig(), WithFS(fsys))
	mustAppend(t, l, 0, batchOf(2, "r", 1))
	mustSync(t, l)
	b, err := disk.ReadFile(fsys, l.pub.view.Load().active().name())
	must.NoError(t, err)
	b[16] ^= 1 // the magic
	putFile(t, fsys, logfile.Name("/t", 0, logfile.LogSuffix)+logfile.SwapSuffix, b)
	if _, err := Open("/t", smallConfig(), slog.New(slog.DiscardHandler), WithFS(fsys)); err == nil || !strings.Contains(err.Error(), "--unsafe-truncate") {
		t.Fatalf("got %v, want a damage error that suggests --unsafe-truncate", err)
	}
	l = open(t, "/t", smallConfig(), WithFS(fsys), WithUnsafeTruncate(0))
	if got := offsets(t, l); !slices.Equal(got, []int64{0}) {
		t.Errorf("batches at %v, want what was there before the compaction", got)
	}
	must.NoError(t, l.Close())
}
