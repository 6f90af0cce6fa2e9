package log

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol/record"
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

// A follower has copied an abort marker without its records, so its index lacks the transaction. Damage then hides the gap.
func TestARepairKeepsRevivedRecordsAborted(t *testing.T) {
	for _, stillCompacted := range []bool{true, false} {
		fsys, name := disktest.New(), logfile.Name("/t", 0, logfile.LogSuffix)
		own, whole := open(t, "/t", DefaultConfig(), WithFS(fsys)), open(t, "/t", DefaultConfig(), WithFS(disktest.New()))
		for offset, b := range []record.Batch{batchOf(1, "a", 1), txnKeyed(7, 0, 0, "aborted"), abortOf(7, 0, 0), batchOf(1, "b", 1)} {
			b = placed(int64(offset), 0, b)
			must.NoError(t, errorOf(whole.AppendAsFollower(b, new(wal.Reservation))))
			if offset != 1 {
				must.NoError(t, errorOf(own.AppendAsFollower(b, new(wal.Reservation))))
			}
		}
		mustSync(t, own)
		fsys.Rot(name, len(batchOf(1, "a", 1))+30, 1)
		scrubbed(t, own)
		policy := copyingFrom(own, whole)
		policy.Compacted = stillCompacted
		must.NoError(t, own.Repair(t.Context(), policy))
		if got := readCommitted(t.Fatalf, own, 0, own.End()); !slices.Equal(got, []int64{0, 3}) || own.NeedsRepair() {
			t.Errorf("still compacted: %t: a read_committed consumer gets %v, want [0 3]; needs repair: %t", stillCompacted, got, own.NeedsRepair())
		}
	}
}
