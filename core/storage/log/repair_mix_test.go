package log

import (
	"bytes"
	"errors"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/test/must"
)

// rottenCopy copies a deletingLog into one segment, and damages the batches at some offsets.
func rottenCopy(t *testing.T, from *Log, offsets ...int64) *Log {
	fsys, name := disktest.New(), logfile.Name("/t", 0, logfile.LogSuffix)
	l := open(t, "/t", DefaultConfig(), WithFS(fsys))
	batchAt := func(offset int64) []byte {
		b, err := from.Read(offset, from.End(), 1, true)
		must.NoError(t, err)
		return b
	}
	for l.End() < from.End() {
		must.NoError(t, errorOf(l.AppendAsFollower(batchAt(l.End()), new(wal.Reservation))))
	}
	mustSync(t, l)
	for _, offset := range offsets {
		fsys.Rot(name, bytes.Index(fsys.Files()[name], batchAt(offset))+30, 1)
	}
	scrubbed(t, l)
	return l
}

func TestAPartialSkipKeepsWhatAnotherReplicaHas(t *testing.T) {
	whole, compacted := deletingLog(t, disktest.New()), deletingLog(t, disktest.New())
	removeTombstones(t, compacted)
	own := rottenCopy(t, whole, 1, 2)
	policy := RepairPolicy{Skip: func(from, to int64) bool { return from == 1 && to == 2 }}
	for _, other := range []*Log{rottenCopy(t, whole, 1), rottenCopy(t, compacted, 0)} {
		policy.Others = append(policy.Others, copyingFrom(own, other).Others...)
	}
	if err := repairCompacted(t, own, policy); !errors.Is(err, ErrNoWholeCopy) {
		must.NoError(t, err)
	}
	wantSame(t, "the skipped offset", contents(t, own)[1], "a=value")
}
