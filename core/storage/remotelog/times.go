package remotelog

import "github.com/quorate/quorate/protocol/record"

// Position is a record that was looked up by its time.
type Position struct {
	Offset, Timestamp int64
	LeaderEpoch       int32
}

// OffsetForTime returns the first record whose timestamp is ts or later. It ignores the chunks from offset upTo on.
func (r *Reader) OffsetForTime(chain Chain, ts, upTo int64, w Waiter) (p Position, found bool, err error) {
	c := r.call(chain, w)
	defer c.finish(&err)
	for t, err := range c.chunks(c.load, func(e Entry) bool { return e.MaxTime >= ts && e.Base < upTo }) {
		if err != nil {
			return p, false, err
		}
		for i := t.blockAt(c.Start); i < len(t.Blocks); i++ {
			if t.Blocks[i].MaxTime < ts {
				continue
			}
			err := c.search(t, i, func(b record.Batch) bool {
				if b.MaxTimestamp() >= ts {
					p, found = firstSince(b, c.Start, ts)
				}
				return found
			})
			if found || err != nil {
				return p, found, err
			}
		}
	}
	return p, false, nil
}

// LargestTime returns the largest timestamp in a chain, or record.NoTimestamp.
func (r *Reader) LargestTime(chain Chain, w Waiter) (_ int64, err error) {
	c := r.call(chain, w)
	defer c.finish(&err)
	largest := record.NoTimestamp
	var first Entry
	for e, err := range c.straddling(c.load, func(e Entry) { largest = max(largest, e.MaxTime) }) {
		if err != nil {
			return 0, err
		}
		first = e
	}
	if first == (Entry{}) || first.MaxTime <= largest {
		return largest, nil
	}
	t, err := c.load(first.Ref)
	if err != nil {
		return 0, err
	}
	i := t.blockAt(c.Start)
	for _, b := range t.Blocks[min(i+1, len(t.Blocks)):] {
		largest = max(largest, b.MaxTime)
	}
	if i < len(t.Blocks) && t.Blocks[i].MaxTime > largest {
		err = c.search(t, i, func(b record.Batch) bool {
			largest = max(largest, largestFrom(b, c.Start))
			return false
		})
	}
	return largest, err
}

// TimeNear returns the largest timestamp of the first block that has records from an offset on. It downloads no
// batches, so the result is good enough only for monitoring.
func (r *Reader) TimeNear(c Chain, offset int64) (timestamp int64, found bool, err error) {
	for t, err := range c.chunks(r.prefetcher(c.Folder), func(e Entry) bool { return e.End > offset && e.MaxTime >= 0 }) {
		if err != nil {
			return 0, false, err
		}
		for _, b := range t.Blocks[t.blockAt(max(offset, c.Start)):] {
			if b.Records {
				return b.MaxTime, true, nil
			}
		}
	}
	return 0, false, nil
}

// PastAborted returns the offset after the aborted transactions that lie around an offset, or that begin right behind it,
// where the marker of the previous one would be. It downloads no batches, so it also passes other producers' records
// among them, and is good enough only for monitoring.
func (r *Reader) PastAborted(c Chain, offset int64) (int64, error) {
	for t, err := range c.chunks(r.prefetcher(c.Folder), func(e Entry) bool { return e.End > offset }) {
		if err != nil {
			return offset, err
		}
		for _, a := range t.Aborted {
			if a.First-1 <= offset && offset <= a.Last {
				offset = a.Last + 1
			}
		}
		if offset < t.End {
			break
		}
	}
	return offset, nil
}

// search calls f for the batches of a block that have records from the log start on, until it reports a match.
func (c *call) search(t *Trailer, i int, f func(record.Batch) bool) error {
	it, err := c.getBlock(t, i)
	if err != nil {
		return err
	}
	found := false
	for rest := it.value; len(rest) > 0 && !found; {
		b := record.Batch(rest[:record.Batch(rest).Size()])
		found, rest = b.Count() > 0 && b.LastOffset() >= c.Start && f(b), rest[len(b):]
	}
	c.blocks.release(it, found)
	return nil
}

// firstSince returns the first record of b from offset start on with timestamp ts or later. If the producer wrote
// unreadable records, the header stands in for them, as it does in a local log.
func firstSince(b record.Batch, start, ts int64) (Position, bool) {
	offset, timestamp, found, err := b.FirstSince(start, ts, record.DefaultDecompressLimits())
	if err != nil {
		offset, timestamp, found = max(b.BaseOffset(), start), b.MaxTimestamp(), true
	}
	return Position{offset, timestamp, b.LeaderEpoch()}, found
}

// largestFrom returns the largest timestamp in b from offset start on.
func largestFrom(b record.Batch, start int64) int64 {
	if b.BaseOffset() >= start {
		return b.MaxTimestamp()
	}
	largest := record.NoTimestamp
	for r, err := range b.Records(record.DefaultDecompressLimits()) {
		if err != nil {
			return b.MaxTimestamp()
		}
		if r.Offset >= start {
			largest = max(largest, r.Timestamp)
		}
	}
	return largest
}
