package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
)

// windowSize is how much of a compressed batch is in memory at a time, in bytes, excluding the decoder's buffers.
const windowSize = 32 << 10

// windowCarry is the room for unread bytes that a window keeps when it moves on.
const windowCarry = 16

// timeSlice is how much is decompressed at a stretch, in bytes, unless a codec's block is larger.
const timeSlice = 256 << 10

// window reads the records of a batch from front to back. Uncompressed bytes are read in place; compressed bytes come
// through a decoder, a window at a time. After the first error it reads zeros.
type window struct {
	buf    []byte // buffered, unread bytes
	before int64  // bytes before buf, read or skipped
	codec  Codec
	source decoder // nil if absent or exhausted
	opened decoder // to close
	limit  int64   // bytes that may still be read from source
	slice  int     // bytes that may be read before the CPU is yielded
	err    error   // wraps ErrMalformed
	mem    []byte
	room   []byte // where source decodes to: mem, or the decoder's own memory
	turn   turn
}

var windows = sync.Pool{New: func() any { return &window{mem: make([]byte, windowCarry+windowSize)} }}

// openWindow starts reading a payload. The caller must close the window, which ends the turn. So does an error.
func openWindow(codec Codec, payload []byte, limits decoderLimits, t turn) (*window, error) {
	w := windows.Get().(*window) //nolint:errcheck // the pool holds nothing else
	*w = window{mem: w.mem, room: w.mem, codec: codec, turn: t}
	if codec == None {
		w.buf = payload
		return w, nil
	}
	d, err := openDecoder(codec, payload, limits)
	if err != nil {
		w.close()
		return nil, decoderError(codec, err)
	}
	w.source, w.opened, w.limit, w.slice = d, d, int64(limits.MaxBytes), timeSlice
	if blocks, ok := d.(*lz4Decoder); ok {
		w.room = blocks.room(payload, w.mem)
	}
	return w, nil
}

func (w *window) close() {
	if w.opened != nil {
		w.opened.close()
	}
	w.turn.leave()
	*w = window{mem: w.mem}
	windows.Put(w)
}

// position is how many bytes were read or skipped.
func (w *window) position() int64 { return w.before }

// fail keeps the first error.
func (w *window) fail(err error) {
	if w.err == nil {
		w.err = err
	}
	w.buf, w.source = nil, nil
}

// fill buffers n bytes if that many remain. n must not exceed windowCarry.
func (w *window) fill(n int) {
	if w.source == nil || len(w.buf) >= n {
		return
	}
	have := copy(w.room, w.buf)
	for have < n {
		m, err := w.source.Read(w.room[have:][:len(w.room)-windowCarry])
		have += m
		if w.slice -= m; w.slice < 0 {
			w.turn.yield() // bombs must not make others wait for ten milliseconds at a time
			w.slice = timeSlice
		}
		if w.limit -= int64(m); w.limit < 0 {
			w.limit += w.turn.extend()
		}
		if w.limit < 0 {
			w.fail(decoderError(w.codec, ErrTooLarge))
			return
		}
		if errors.Is(err, io.EOF) {
			w.source = nil
			break
		}
		if err != nil {
			w.fail(decoderError(w.codec, err))
			return
		}
	}
	w.buf = w.room[:have]
}

// more reports whether another byte follows. At the end, the decoder has verified its checksums.
func (w *window) more() bool {
	w.fill(1)
	return len(w.buf) > 0
}

// varint reads a zigzag varint.
func (w *window) varint() int64 {
	if len(w.buf) < binary.MaxVarintLen64 {
		w.fill(binary.MaxVarintLen64)
	}
	v, n := binary.Varint(w.buf)
	if n <= 0 {
		w.fail(errEndsEarly)
		return 0
	}
	w.buf = w.buf[n:]
	w.before += int64(n)
	return v
}

// varint32 is varint for a producer's field of 32 bits.
func (w *window) varint32() int64 {
	at := w.before
	v := w.varint()
	if w.before-at > maxVarint32 && v == int64(int32(v)) { // the caller refuses a larger value
		w.fail(notPortable("a varint is padded to more than five bytes"))
	}
	return v
}

var errEndsEarly = fmt.Errorf("%w: the batch ends in the middle of the record", ErrMalformed)

// skip discards n bytes.
func (w *window) skip(n int64) {
	for {
		if step := int64(len(w.buf)); n > step {
			n -= step
			w.before += step
			w.buf = nil
			w.fill(1)
			if len(w.buf) == 0 {
				w.fail(errEndsEarly)
				return
			}
			continue
		}
		w.buf = w.buf[n:]
		w.before += n
		return
	}
}

// skipNullable skips length-prefixed bytes and returns the length, -1 for null.
func (w *window) skipNullable() int64 {
	n := w.varint32()
	switch {
	case n < -1:
		w.fail(fmt.Errorf("%w: invalid length %d", ErrMalformed, n))
	case n > 0:
		w.skip(n)
	}
	return n
}

// skipHeaders passes over a record's headers. Each takes two bytes, so a false count ends with the
// batch.
func (w *window) skipHeaders() {
	n := w.varint32()
	if n < 0 {
		w.fail(fmt.Errorf("%w: %d headers", ErrMalformed, n))
	}
	for ; n > 0 && w.err == nil; n-- {
		if w.skipNullable() < 0 {
			w.fail(fmt.Errorf("%w: a header has no key", ErrMalformed))
		}
		w.skipNullable()
	}
}
