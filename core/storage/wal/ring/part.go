package ring

import (
	"math/bits"
	"sync"

	"github.com/quorate/quorate/consensus/sdk/directbuffer"
)

// chunkSize is the unit that a part's memory grows by, in bytes. Larger frames get
// a chunk of their own.
const chunkSize = directbuffer.BufferSize

// Part collects consecutive frames of a round. It owns copies of their payloads.
type Part struct {
	chunks     [][]byte // each sliced to its used length
	headers    [][]byte // frame headers; they point into chunks
	size       int64    // bytes
	referenced int64    // size of the batches that its InPlace frames refer to
	filling    sync.WaitGroup
}

// Slot is a frame's place in a part.
type Slot struct {
	part  *Part
	bytes []byte
	frame Frame
}

// Reserve assigns the frame the next place in the part. Calls must be serialized. The caller must
// then call Fill, which needs no lock; Commit waits for it.
func (p *Part) Reserve(f Frame) Slot {
	n := HeaderSize + len(f.Payload)
	b := p.grow(n)
	p.headers = append(p.headers, b[:HeaderSize])
	p.size += int64(n)
	if f.Type == InPlace {
		p.referenced += f.RecordBytes()
	}
	p.filling.Add(1)
	return Slot{p, b, f}
}

// Fill copies the frame into the part.
func (s Slot) Fill() {
	crc, _ := payloadCRC(s.frame.Type, s.frame.Payload)
	encodeFrame(s.bytes, &s.frame, crc)
	copy(s.bytes[HeaderSize:], s.frame.Payload)
	s.part.filling.Done()
}

// grow extends the part's memory by n bytes, and returns them.
func (p *Part) grow(n int) []byte {
	if last := len(p.chunks) - 1; last >= 0 {
		if c := p.chunks[last]; cap(c)-len(c) >= n {
			p.chunks[last] = c[:len(c)+n]
			return c[len(c) : len(c)+n : len(c)+n]
		}
	}
	gap := int(p.size % blockSize) // see blocks
	c := p.borrowChunk(gap + n)[:gap+n]
	p.chunks = append(p.chunks, c)
	return c[gap : gap+n : gap+n]
}

// padding returns the size of the frame that completes the last block, or 0.
func (p *Part) padding() int {
	n := int(-p.size & (blockSize - 1))
	if n > 0 && n < HeaderSize {
		n += blockSize
	}
	return n
}

// seal pads the part, and writes each frame's place and CRC into its header, starting at first. It returns the next place.
func (p *Part) seal(first place) (next place) {
	next = first
	for _, h := range p.headers {
		seal(h, next)
		next.lsn += uint64(HeaderSize + lengthOf(h))
	}
	if n := p.padding(); n > 0 {
		fillPadding(p.grow(n), next)
		next.lsn += uint64(n)
	}
	return next
}

// blocks appends the padded part's bytes to pieces, as whole blocks in aligned memory, which the disk can
// read directly. Each chunk's partial last block moves into the gap at the start of the next chunk.
func (p *Part) blocks(pieces [][]byte) [][]byte {
	var partial []byte
	for _, c := range p.chunks {
		copy(c, partial)
		whole := len(c) &^ (blockSize - 1)
		pieces, partial = append(pieces, c[:whole]), c[whole:]
	}
	return pieces
}

// Release empties the part and recycles its memory. Commit must have returned.
func (p *Part) Release() {
	for i, c := range p.chunks {
		returnChunk(c)
		p.chunks[i] = nil
	}
	clear(p.headers)
	if cap(p.headers) > maxKeptHeaders {
		p.headers = nil
	}
	p.chunks, p.headers, p.size, p.referenced = p.chunks[:0], p.headers[:0], 0, 0
}

// maxKeptHeaders is the largest header capacity that a released part retains.
const maxKeptHeaders = 1 << 14

// chunkPools holds free chunks by the base-2 logarithm of their capacity.
var chunkPools [32]sync.Pool

func sizeClass(n int) int { return bits.Len(uint(max(n, chunkSize) - 1)) }

func (p *Part) borrowChunk(n int) []byte {
	if p.size+int64(n) > blockSize && n <= chunkSize { // a trickle of small frames is not worth a huge page
		if c := directbuffer.Buffers.Get(); c != nil {
			return c
		}
	}
	class := sizeClass(n)
	if c, ok := chunkPools[class].Get().(*[]byte); ok {
		return *c
	}
	return make([]byte, 0, 1<<class)
}

func returnChunk(c []byte) {
	if !directbuffer.Buffers.Put(c) {
		chunkPools[sizeClass(cap(c))].Put(new(c[:0]))
	}
}
