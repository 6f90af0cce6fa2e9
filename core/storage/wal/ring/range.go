package ring

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/quorate/quorate/protocol/record"
)

// A Range is the payload of an InPlace frame. It describes consecutive batches that were synced in their own file:
//
//	|    block    |    block    |    block    |    block    |
//	       | Head |                           | Tail |
//	       ^ Position                                ^ Position + Bytes
//
// The payload has this layout, with sizes in bytes:
//
//	+-----+-------+-----------+-----------+------+------+--------------+
//	| End | Bytes | len(Head) | len(Tail) | Head | Tail | prefixes     |
//	|  8  |   4   |     2     |     2     |      |      | 21 per batch |
//	+-----+-------+-----------+-----------+------+------+--------------+
type Range struct {
	Position, Bytes int64 // in that file
	End             int64 // the offset after the last batch

	// Head and Tail let recovery repair the range's partial first and last blocks. The neighbouring batches share those
	// blocks, so writing a neighbour writes such a block again, and a power cut may then tear it.
	Head, Tail []byte

	// prefixes lets recovery repair the fields that no batch CRC covers. It holds the first batchPrefixSize bytes of each batch.
	prefixes []byte
}

// rangeHeaderSize is the size of End, Bytes, and the lengths of Head and Tail.
const rangeHeaderSize = 8 + 4 + 2 + 2

// Extend adds whole batches at the end of the range. It does not retain them.
func (r *Range) Extend(batches []byte) {
	for rest := batches; len(rest) > 0; rest = rest[record.Batch(rest).Size():] {
		r.prefixes = append(r.prefixes, rest[:batchPrefixSize]...)
		r.End = record.Batch(rest).LastOffset() + 1
	}
	r.Bytes += int64(len(batches))
	head := min(len(batches), int(-r.Position&(blockSize-1))-len(r.Head))
	r.Head, batches = append(r.Head, batches[:head]...), batches[head:]
	if partial := int((r.Position + r.Bytes) % blockSize); partial <= len(batches) {
		r.Tail, batches = r.Tail[:0], batches[len(batches)-partial:]
	}
	r.Tail = append(r.Tail, batches...)
}

// Encode returns the payload of the range's frame. Position belongs in the frame's header.
func (r *Range) Encode() []byte {
	var h [rangeHeaderSize]byte
	binary.BigEndian.PutUint64(h[:], uint64(r.End))
	binary.BigEndian.PutUint32(h[8:], uint32(r.Bytes))
	binary.BigEndian.PutUint16(h[12:], uint16(len(r.Head)))
	binary.BigEndian.PutUint16(h[14:], uint16(len(r.Tail)))
	return slices.Concat(h[:], r.Head, r.Tail, r.prefixes)
}

// Range decodes an InPlace frame that the ring has yielded. The result refers to the frame's payload.
func (f Frame) Range() Range {
	r, _ := decodeRange(f.Payload) // the ring yields only valid frames
	r.Position = int64(f.Position)
	return r
}

// decodeRange is the inverse of Encode. ok is false if the parts of b do not add up.
func decodeRange(b []byte) (r Range, ok bool) {
	if len(b) < rangeHeaderSize {
		return r, false
	}
	r.End, r.Bytes = int64(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint32(b[8:]))
	head, tail := int(binary.BigEndian.Uint16(b[12:])), int(binary.BigEndian.Uint16(b[14:]))
	b = b[rangeHeaderSize:]
	if rest := len(b) - head - tail; rest <= 0 || rest%batchPrefixSize != 0 || int64(head+tail) > r.Bytes {
		return r, false
	}
	r.Head, r.Tail, r.prefixes = b[:head], b[head:head+tail], b[head+tail:]
	left := r.Bytes
	for _, prefix := range r.Prefixes() {
		if prefix.Size() < record.HeaderSize {
			return r, false
		}
		left -= int64(prefix.Size())
	}
	return r, left == 0 && r.End > 0
}

// Prefixes yields the position of each batch, and its bytes up to and including its CRC.
func (r *Range) Prefixes() iter.Seq2[int64, record.Batch] {
	return func(yield func(int64, record.Batch) bool) {
		at := r.Position
		for prefix := range slices.Chunk(record.Batch(r.prefixes), batchPrefixSize) {
			if !yield(at, prefix) {
				return
			}
			at += int64(prefix.Size())
		}
	}
}

// BaseOffset returns the offset of the first batch.
func (r *Range) BaseOffset() int64 { return record.Batch(r.prefixes).BaseOffset() }

// LastEpoch returns the leader epoch of the last batch.
func (r *Range) LastEpoch() int32 {
	return record.Batch(r.prefixes[len(r.prefixes)-batchPrefixSize:]).LeaderEpoch()
}

// RecordBytes returns the size of the batches that a frame carries or refers to.
func (f Frame) RecordBytes() int64 {
	if f.Type == InPlace {
		return int64(binary.BigEndian.Uint32(f.Payload[8:]))
	}
	return int64(len(f.Payload))
}
