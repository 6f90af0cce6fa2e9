package log

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// WithTxnChecksums makes the log record which transaction indexes are right, whenever allowed returns true. Otherwise every
// Open leaves them in doubt, and each is compared with its segment before its first use. Records are read in any case.
func WithTxnChecksums(allowed func() bool) Option {
	return func(o *options) { o.txnSumsAllowed = allowed }
}

// A txnSum says that a segment with this content has a transaction index with that content. It is a record of the file
// txn-checksums. That stays true whatever becomes of the log, so the file needs neither an order nor a sync: a
// record that is stale, torn or lost matches nothing, which only costs a verification.
type txnSum [txnSumSize]byte

const txnSumSize = 36

// spareTxnSums is how many records the file may have beyond two for each segment, before it is written from scratch.
const spareTxnSums = 16

// txnSumOf describes a segment that ends at offset end. An offset and its leader epoch identify all earlier records.
func (p *published) txnSumOf(s *segment, end int64) txnSum {
	sums := s.txns.firstSums(s.txns.count())
	entries := make([]byte, 0, 4*len(sums))
	for _, sum := range sums {
		entries = binary.BigEndian.AppendUint32(entries, sum)
	}
	b := make([]byte, 0, txnSumSize)
	for _, n := range []int64{s.base, end, s.size.Load()} {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	for _, n := range []uint32{uint32(p.epochs.at(end - 1)), uint32(s.txns.count()), crc32.ChecksumIEEE(entries)} {
		b = binary.BigEndian.AppendUint32(b, n)
	}
	return txnSum(b)
}

// txnSumsFile is what the syncer knows about txn-checksums.
type txnSumsFile struct {
	allowed func() bool // nil means never
	records int
}

// doubtTxnIndexes marks the entries that recovery has neither rebuilt nor found a record for.
func (r *recovery) doubtTxnIndexes() error {
	recorded := map[txnSum]bool{}
	if r.txns.hasSums {
		b, err := disk.ReadFile(r.dir.fsys, r.dir.file(logfile.TxnSumsFile))
		if isDamage(err) {
			r.dir.log.Warn("ignoring the checksums of transaction indexes", "dir", r.dir.path, "error", err)
			b, err = nil, disk.RemoveIfThere(r.dir.fsys, r.dir.file(logfile.TxnSumsFile))
		}
		if err != nil {
			return err
		}
		r.syncer.txnSums.records = len(b) / txnSumSize
		for sum := range slices.Chunk(b[:len(b)-len(b)%txnSumSize], txnSumSize) {
			recorded[txnSum(sum)] = true
		}
	}
	segments := r.pub.view.Load().segments
	for i, s := range segments {
		end := segmentEnd(segments, i, r.pub.end.Load())
		if recorded[r.pub.txnSumOf(s, end)] {
			s.txns.recordedEnd.Store(end)
		} else {
			s.txns.doubtBefore.Store(min(end, r.txns.from))
		}
	}
	return nil
}

// recordTxnSums adds records for the segments of v that lack one, and whose indexes are beyond doubt. It includes the active
// segment only if closing is set, because every append outdates that record.
func (y *syncer) recordTxnSums(v *view, closing bool) error {
	f := &y.txnSums
	if f.allowed == nil || !f.allowed() || y.pub.replay.Load() != nil { // damage may have hidden markers
		return nil
	}
	fresh := f.records > 2*len(v.segments)+spareTxnSums
	if fresh {
		v.active().txns.recordedEnd.Store(0)
	}
	var b []byte
	var added []int
	for i, s := range v.segments {
		end := segmentEnd(v.segments, i, y.pub.end.Load())
		unproven := s == v.active() && !closing || s.txns.doubtBefore.Load() > s.base
		if unproven || end == s.base || s.txns.recordedEnd.Load() == end && !fresh {
			continue
		}
		sum := y.pub.txnSumOf(s, end)
		b, added = append(b, sum[:]...), append(added, i)
	}
	if len(added) == 0 {
		return nil
	}
	if err := f.write(y.dir, b, fresh); disk.IsFull(err) {
		return nil // the next sync tries again
	} else if err != nil {
		return y.health.fail("write the checksums of transaction indexes", err)
	}
	for _, i := range added {
		v.segments[i].txns.recordedEnd.Store(segmentEnd(v.segments, i, y.pub.end.Load()))
	}
	return nil
}

// write appends records, or replaces all by them.
func (f *txnSumsFile) write(d *directory, records []byte, replace bool) error {
	name := d.file(logfile.TxnSumsFile)
	if replace {
		if err := disk.ReplaceFile(d.fsys, name, records); err != nil {
			return err
		}
		f.records = len(records) / txnSumSize
		return nil
	}
	file, err := d.fsys.OpenFile(name, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(records, int64(f.records)*txnSumSize)
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	f.records += len(records) / txnSumSize
	return nil
}
