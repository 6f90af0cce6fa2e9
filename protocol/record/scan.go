package record

import "encoding/binary"

// recordHead has room for the fields before a record's key, so reading them needs no bounds checks.
type recordHead [32]byte

// shortLimit is the first encoded value that needs more than two bytes. Lengths reach it at 8 KiB.
const shortLimit = 1 << 14

// null is the encoded length of a missing key or value.
const null = 1

// scan reads records from index on, and returns the index of the first one that it leaves to c.record: one that is
// invalid, breaks a rule, is near the end of the window, or has 8 KiB or more. For such a long record, reading field
// by field costs little next to the CRC.
//
// Varints stay zigzag-encoded where possible: the lowest bit is the sign, and the others are a length.
func (c *checker) scan(index, count int32) int32 {
	b, first, latest := c.window.buf, c.batch.FirstTimestamp(), c.maxTimestamp
	for ; index < count && len(b) >= len(recordHead{}); index++ {
		head := (*recordHead)(b)
		length, at := head.short(0)
		size := at + length>>1
		if length&1 != 0 || length >= shortLimit || size > uint64(len(b)) {
			break
		}
		delta, next := head.short(at + 1) // after the attributes
		if delta >= shortLimit {          // event times in one batch can be far apart
			delta, next = head.long(at + 1)
		}
		offset, at := head.short(next)
		if offset >= shortLimit {
			if offset, at = head.long(next); at-next > maxVarint32 {
				break
			}
		}
		timestamp := first + (int64(delta>>1) ^ -int64(delta&1))
		if offset != uint64(index)<<1 || !c.rules.allowTime(timestamp) {
			break
		}
		record := b[:size]
		key, at := skipField(record, at)
		_, at = skipField(record, at)
		withoutHeaders := at+1 == size && record[at] == 0
		if !withoutHeaders && !endsWithHeaders(record, at) || key == null && c.rules.Keyed {
			break
		}
		b, latest = b[size:], max(latest, timestamp)
	}
	c.window.before += int64(len(c.window.buf) - len(b))
	c.window.buf, c.maxTimestamp = b, latest
	return index
}

// invalid is the position after a field that cannot be read. It is beyond every record that scan accepts, and adding
// to it cannot overflow.
const invalid = 1 << 32

// short reads an encoded varint of up to two bytes. For a longer one, it returns shortLimit or more.
func (h *recordHead) short(at uint64) (v, next uint64) {
	const mask = uint64(len(h) - 1)
	if v = uint64(h[at&mask]); v < 0x80 {
		return v, at + 1
	}
	return v - 0x80 + uint64(h[(at+1)&mask])<<7, at + 2
}

// long reads an encoded varint of any length.
func (h *recordHead) long(at uint64) (v, next uint64) {
	if at < uint64(len(h)) {
		if v, n := binary.Uvarint(h[at:]); n > 0 {
			return v, at + uint64(n)
		}
	}
	return 0, invalid
}

// skipField returns the encoded length of the key or value at a position, and the position after it. That is beyond
// the record if the length is too large, as is every length of more than two bytes.
func skipField(record []byte, at uint64) (length, next uint64) {
	if at >= uint64(len(record)) {
		return 0, invalid
	}
	if length = uint64(record[at]); length >= 0x80 && at+1 < uint64(len(record)) {
		at++
		length += uint64(record[at])<<7 - 0x80
	}
	if length&1 != 0 && length != null {
		return 0, invalid
	}
	return length, at + 1 + length>>1
}

// endsWithHeaders reports whether the record's headers start at a position and fill the rest of it.
func endsWithHeaders(record []byte, at uint64) bool {
	count, end := skipField(record, at) // encoded like a length, and no header is shorter than a byte
	size := uint64(len(record))
	if count == null || end > size {
		return false
	}
	at = end - count>>1
	for range count >> 1 {
		var key uint64
		if key, at = skipField(record, at); key == null {
			return false
		}
		_, at = skipField(record, at)
	}
	return at == size
}
