package record

import (
	"encoding/binary"
	"math"
)

// scanRecord reads the first record of b if it is complete, valid and shorter than 8 KiB, and returns
// its size, its timestamp delta and whether it has a key. Otherwise the size is 0, and the slow path
// has to decide. For a longer record, that path costs little next to the CRC.
func scanRecord(b []byte, delta int64) (size int, timestamp int64, keyed bool) {
	length, at := shortVarintAt(b, 0)
	if length < minRecordSize-1 || length > int64(len(b)-at) {
		return 0, 0, false
	}
	b = b[:at+int(length)]
	timestamp, next := shortVarintAt(b, at+1)
	if next == beyond { // event times in one batch can be far apart
		timestamp, next = varintAt(b, at+1)
	}
	got, at := shortVarintAt(b, next)
	if at == beyond {
		got, at = varintAt(b, next)
	}
	key, at := shortVarintAt(b, at)
	if got != delta || key < -1 || key > int64(len(b)-at) {
		return 0, 0, false
	}
	value, at := shortVarintAt(b, at+max(int(key), 0))
	if value < -1 || value > int64(len(b)-at) {
		return 0, 0, false
	}
	headers, at := shortVarintAt(b, at+max(int(value), 0))
	for ; headers > 0 && at < len(b); headers-- {
		var n int64
		if n, at = shortVarintAt(b, at); n < 0 || n > int64(len(b)-at) {
			return 0, 0, false
		}
		if n, at = shortVarintAt(b, at+int(n)); n < -1 || n > int64(len(b)-at) {
			return 0, 0, false
		}
		at += max(int(n), 0)
	}
	if headers != 0 || at != len(b) {
		return 0, 0, false
	}
	return at, timestamp, key >= 0
}

// beyond is the position after a missing varint. It is out of range, and is always checked before
// anything is added to it.
const beyond = math.MaxInt

// shortVarintAt is varintAt for values below 8192 in magnitude; it treats longer ones as invalid. Unlike varintAt,
// the compiler inlines it.
func shortVarintAt(b []byte, at int) (v int64, next int) {
	if uint(at) >= uint(len(b)) {
		return 0, beyond
	}
	v = int64(b[at])
	if at++; v >= 0x80 {
		if at == len(b) || b[at] >= 0x80 {
			return 0, beyond
		}
		v += int64(b[at])<<7 - 0x80
		at++
	}
	return v>>1 ^ -(v & 1), at
}

// varintAt reads a zigzag varint at a position and returns the next position.
func varintAt(b []byte, at int) (v int64, next int) {
	if at >= len(b) {
		return 0, beyond
	}
	v, n := binary.Varint(b[at:])
	if n <= 0 {
		return 0, beyond
	}
	return v, at + n
}
