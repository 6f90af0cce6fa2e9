package log

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/protocol/record"
)

func TestFollowerDetectsEveryKindOfGap(t *testing.T) {
	at := func(base int64) record.Batch {
		b := batchOf(2, "r", 1)
		b.SetBaseOffset(base)
		return b
	}
	thinned, _, err := at(0).Filter(nil, record.Filter{Keep: func(r record.Record) bool { return r.Offset == 1 }}, record.DefaultDecompressLimits())
	if err != nil {
		t.Fatal(err)
	}
	if hasGap(slices.Concat(at(0), at(2)), 0) {
		t.Error("contiguous batches have a gap")
	}
	for where, batches := range map[string][]byte{"before": at(1), "between": slices.Concat(at(0), at(3)), "within": thinned} {
		if !hasGap(batches, 0) {
			t.Errorf("a missing offset %s batches went unnoticed", where)
		}
	}
}

// In a weaker mode, earlier appends count as safe even if their round has not finished.
func TestWeakerSyncModeFlushesBufferedAppends(t *testing.T) {
	fsys, batch := disktest.New(), batchOf(1, "r", 1)
	w := openCommitted(t, fsys, 1, nil, WithFiles(filecache.New(10)))
	defer w.close()
	l := w.logs[0]
	mustAppend(t, l, 0, batch)
	setSyncMode(t, l, SyncOS)
	if got, err := disk.ReadFile(fsys, fmt.Sprintf("%s/%020d.log", l.writer.dir.path, 0)); err != nil || len(got) != len(batch) {
		t.Errorf("the segment has %d bytes, %v; want %d", len(got), err, len(batch))
	}
}
