package log

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/protocol/record"
)

// noteAborted loads the aborted transactions of the dirty part. No transaction there is open, because
// the dirty part ends before the last stable offset.
func (c *cleaning) noteAborted() error {
	all, err := c.reader.abortedTransactions(max(c.clean, c.segments[0].base), c.limit)
	if err != nil {
		return err
	}
	c.aborted = map[int64][]AbortedTransaction{}
	for _, a := range all {
		c.aborted[a.ProducerID] = append(c.aborted[a.ProducerID], a)
	}
	return nil
}

// isAborted reports whether a transactional batch of the dirty part belongs to a transaction
// that was aborted.
func (c *cleaning) isAborted(b record.Batch) bool {
	aborted := c.aborted[b.ProducerID()]
	i, _ := slices.BinarySearchFunc(aborted, b.BaseOffset(), func(a AbortedTransaction, offset int64) int { return cmp.Compare(a.Last, offset) })
	return i < len(aborted) && aborted[i].First <= b.BaseOffset()
}

// pinOpenAt keeps the markers of the transactions that are open in the producer snapshot at offset. A
// replay from that snapshot would otherwise leave them open permanently.
func (c *cleaning) pinOpenAt(offset int64) error {
	if !c.pass.HasMarkers() {
		return nil
	}
	b, err := disk.ReadFile(c.dir.fsys, c.dir.offsetFile(offset, logfile.SnapshotSuffix))
	if isNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, id := range producer.OpenIn(b) {
		c.pass.Pin(id)
	}
	return nil
}

// copyAborted copies a transaction index to the new segment, except for the entries whose markers were
// removed. removed holds the offsets of those markers, ascending.
func (c *cleaning) copyAborted(from, to *segment, removed []int64) error {
	if err := c.reader.checkTxnIndex(from); err != nil {
		return c.readError(from, err)
	}
	var failed error
	_, err := from.txns.each(from.base, func(a AbortedTransaction) bool {
		if _, gone := slices.BinarySearch(removed, a.Last); !gone {
			_, failed = to.txns.append(a)
		}
		return failed != nil
	})
	return cmp.Or(failed, c.readError(from, err))
}

// supersedeAborted gives the new segment an empty transaction index if it has none and old, whose name
// it takes, has one. A swap only replaces the files that the new segment has.
func (c *cleaning) supersedeAborted(old, s *segment) error {
	if old.txns.count() == 0 || s.txns.count() > 0 {
		return nil
	}
	return disk.WriteFile(c.dir.fsys, s.txns.name(), nil, true)
}

// isAbort reports whether b is an abort marker.
func isAbort(b record.Batch) bool {
	m, ok, err := b.Marker()
	return ok && err == nil && m.Type == record.Abort
}
