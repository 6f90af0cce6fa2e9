package record

import "fmt"

// FirstSince returns the offset and the timestamp of the first record in b whose offset and
// timestamp are at least the given values; ok is false if there is none. Unlike Records, its
// memory use does not grow with the decompressed size.
//
// The error wraps ErrMalformed. Records after the match are not examined.
func (b Batch) FirstSince(offset, timestamp int64, limits DecompressLimits) (foundOffset, foundTimestamp int64, ok bool, err error) {
	err = b.read(decoderLimits{DecompressLimits: limits}, func(w *window) error {
		for i := range b.Count() {
			o, t := b.nextPlace(w)
			if w.err != nil {
				return fmt.Errorf("record %d of %d at base offset %d: %w", i+1, b.Count(), b.BaseOffset(), w.err)
			}
			if o >= offset && t >= timestamp {
				foundOffset, foundTimestamp, ok = o, t, true
				return nil
			}
		}
		return nil
	})
	return foundOffset, foundTimestamp, ok, err
}

// nextPlace reads a record's offset and timestamp, and skips the rest of it.
func (b Batch) nextPlace(w *window) (offset, timestamp int64) {
	length := w.varint()
	end := w.position() + length
	w.skip(1) // attributes: none defined
	timestamp = b.FirstTimestamp() + w.varint()
	if b.IsLogAppendTime() {
		timestamp = b.MaxTimestamp()
	}
	delta := w.varint()
	rest := end - w.position()
	if rest < 0 || delta < 0 || delta > int64(b.LastOffsetDelta()) {
		w.fail(fmt.Errorf("%w: invalid length %d or offset delta %d (the last is %d)", ErrMalformed, length, delta, b.LastOffsetDelta()))
		return 0, 0
	}
	w.skip(rest)
	return b.BaseOffset() + delta, timestamp
}
