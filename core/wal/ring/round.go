package ring

import (
	"math/bits"
	"sync"
	"time"
)

// chunkSize is the unit that a round's memory grows by, in bytes. Larger frames get
// a chunk of their own.
const chunkSize = 256 << 10

// Round collects frames to be committed together. It owns copies of their payloads.
type Round struct {
	chunks  [][]byte // each sliced to its used length
	headers [][]byte // frame headers; they point into chunks
	size    int64    // bytes
	filling sync.WaitGroup

	writing, syncing time.Duration
}

// Slot is a frame's place in a round.
type Slot struct {
	round *Round
	bytes []byte
	frame Frame
}

// Reserve assigns the frame the next place in the round. Calls must be serialized. The caller must
// then call Fill, which needs no lock; Commit waits for it.
func (r *Round) Reserve(f Frame) Slot {
	n := HeaderSize + len(f.Payload)
	b := r.room(n)
	r.headers = append(r.headers, b[:HeaderSize])
	r.size += int64(n)
	r.filling.Add(1)
	return Slot{r, b, f}
}

// Fill copies the frame into the round.
func (s Slot) Fill() {
	crc, _ := payloadCRC(s.frame.Type, s.frame.Payload)
	encodeFrame(s.bytes, &s.frame, crc)
	copy(s.bytes[HeaderSize:], s.frame.Payload)
	s.round.filling.Done()
}

// Size returns the total size of the frames in bytes.
func (r *Round) Size() int64 { return r.size }

// Frames returns the number of frames.
func (r *Round) Frames() int { return len(r.headers) }

// Took returns how long the write and the sync of a committed round took.
func (r *Round) Took() (writing, syncing time.Duration) { return r.writing, r.syncing }

// room returns n bytes at the end.
func (r *Round) room(n int) []byte {
	if last := len(r.chunks) - 1; last >= 0 {
		if c := r.chunks[last]; cap(c)-len(c) >= n {
			r.chunks[last] = c[:len(c)+n]
			return c[len(c) : len(c)+n : len(c)+n]
		}
	}
	gap := int(r.size % blockSize) // see blocks
	c := borrowChunk(gap + n)[:gap+n]
	r.chunks = append(r.chunks, c)
	return c[gap : gap+n : gap+n]
}

// blocks appends the padded round's bytes to pieces, as whole blocks in aligned memory, which the disk can
// read directly. Each chunk's partial last block moves into the gap at the start of the next chunk.
func (r *Round) blocks(pieces [][]byte) [][]byte {
	var partial []byte
	for _, c := range r.chunks {
		copy(c, partial)
		whole := len(c) &^ (blockSize - 1)
		pieces, partial = append(pieces, c[:whole]), c[whole:]
	}
	return pieces
}

// Release empties the round and recycles its memory. Commit must have returned.
func (r *Round) Release() {
	for i, c := range r.chunks {
		returnChunk(c)
		r.chunks[i] = nil
	}
	clear(r.headers)
	if cap(r.headers) > maxKeptHeaders {
		r.headers = nil
	}
	r.chunks, r.headers, r.size = r.chunks[:0], r.headers[:0], 0
}

// maxKeptHeaders is the largest header capacity that a released round retains.
const maxKeptHeaders = 1 << 14

// chunkPools holds free chunks by the base-2 logarithm of their capacity.
var chunkPools [32]sync.Pool

func sizeClass(n int) int { return bits.Len(uint(max(n, chunkSize) - 1)) }

func borrowChunk(n int) []byte {
	class := sizeClass(n)
	if c, ok := chunkPools[class].Get().(*[]byte); ok {
		return *c
	}
	return make([]byte, 0, 1<<class)
}

func returnChunk(c []byte) {
	c = c[:0]
	chunkPools[sizeClass(cap(c))].Put(&c)
}
