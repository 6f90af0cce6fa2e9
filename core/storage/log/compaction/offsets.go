package compaction

import (
	"crypto/sha256"
	"encoding/binary"
)

// slotSize is the memory used per key, in bytes, regardless of key length.
const slotSize = 24

// Offsets maps keys to their newest offsets in a fixed amount of memory. A key is identified by 16
// bytes of its SHA-256, so a client cannot craft a collision, which would lose a record. It is not
// safe for concurrent use.
type Offsets struct {
	slots []slot
	used  int
	limit int
}

type slot struct {
	high, low uint64
	next      int64 // the offset + 1; 0 is an empty slot
}

// NewOffsets allocates the given number of bytes. The map holds 0.9 × bytes/24 keys, and at least one.
func NewOffsets(bytes int) *Offsets {
	n := max(bytes/slotSize, 2)
	return &Offsets{slots: make([]slot, n), limit: max(n*9/10, 1)}
}

// BytesFor returns the memory needed for n keys.
func BytesFor(n int64) int64 { return (min(max(n, 1), 1<<40)*10/9 + 2) * slotSize }

// Put records that key is at offset, which must exceed all earlier offsets. It returns false if the
// key is new and the map is full.
func (o *Offsets) Put(key []byte, offset int64) bool {
	s, high, low := o.find(key)
	if s.next == 0 {
		if o.used == o.limit {
			return false
		}
		o.used++
	}
	*s = slot{high, low, offset + 1}
	return true
}

// Latest returns the newest offset of key.
func (o *Offsets) Latest(key []byte) (offset int64, ok bool) {
	s, _, _ := o.find(key)
	return s.next - 1, s.next != 0
}

// Len returns the number of keys.
func (o *Offsets) Len() int { return o.used }

// find returns the slot of key, or the empty slot where it belongs. An empty slot always
// exists, because limit is less than the number of slots.
func (o *Offsets) find(key []byte) (s *slot, high, low uint64) {
	sum := sha256.Sum256(key)
	high, low = binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])
	for i := high % uint64(len(o.slots)); ; i = (i + 1) % uint64(len(o.slots)) {
		s = &o.slots[i]
		if s.next == 0 || s.high == high && s.low == low {
			return s, high, low
		}
	}
}
