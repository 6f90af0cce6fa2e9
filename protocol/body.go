package protocol

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime"
)

// maxName bounds strings in streamed requests, in bytes. Kafka's topic names are at most
// 249 bytes long.
const maxName = 4 << 10

// timeSlice is how many bytes of a request are decoded before yielding the CPU. Tiny elements are
// slow to decode for their size, and a flood of them must not delay other requests for ten
// milliseconds.
const timeSlice = 16 << 10

// body reads a request sequentially, from memory or as it arrives. After the first short read it
// has failed and returns zeros.
type body struct {
	src  []byte        // bytes in memory
	in   *bufio.Reader // the rest of the stream, or nil
	left int           // bytes that are still to come from in
	// stretch is the number of bytes read since the last yield.
	stretch int
	err     error
}

func (b *body) fail(err error) {
	if b.err == nil {
		b.err = err
	}
	b.src, b.left = nil, 0
}

// refuse fails the body because its content is invalid.
func (b *body) refuse(err error) { b.fail(fmt.Errorf("%w: %w", ErrMalformed, err)) }

// rest returns the number of unread bytes in the request.
func (b *body) rest() int { return len(b.src) + b.left }

// take returns the next n bytes, valid until the next call.
func (b *body) take(n int) []byte {
	if n < 0 || n > b.rest() {
		b.refuse(errTruncated)
		return nil
	}
	if b.in == nil {
		taken := b.src[:n:n]
		b.src = b.src[n:]
		return taken
	}
	b.left -= n
	if b.stretch += n; b.stretch > timeSlice {
		b.stretch = 0
		runtime.Gosched()
	}
	if n > b.in.Size() {
		taken := make([]byte, n) // small: the caller has bounded it
		b.fill(taken)
		return taken
	}
	taken, err := b.in.Peek(n)
	if err != nil {
		b.fail(midFrame(err))
		return nil
	}
	_, _ = b.in.Discard(n) // cannot fail after Peek
	return taken
}

// fill reads bytes that were counted already.
func (b *body) fill(p []byte) {
	if _, err := io.ReadFull(b.in, p); err != nil {
		b.fail(midFrame(err))
	}
}

// skip discards n bytes.
func (b *body) skip(n int) {
	if n < 0 || n > b.rest() {
		b.refuse(errTruncated)
		return
	}
	if b.in == nil {
		b.src = b.src[n:]
		return
	}
	b.left -= n
	if _, err := b.in.Discard(n); err != nil {
		b.fail(midFrame(err))
	}
}

func (b *body) int8() int8 {
	if p := b.take(1); len(p) == 1 {
		return int8(p[0])
	}
	return 0
}

func (b *body) int16() int16 {
	if p := b.take(2); len(p) == 2 {
		return int16(binary.BigEndian.Uint16(p))
	}
	return 0
}

func (b *body) int32() int32 {
	if p := b.take(4); len(p) == 4 {
		return int32(binary.BigEndian.Uint32(p))
	}
	return 0
}

func (b *body) int64() int64 {
	if p := b.take(8); len(p) == 8 {
		return int64(binary.BigEndian.Uint64(p))
	}
	return 0
}

func (b *body) uuid() (id [16]byte) {
	copy(id[:], b.take(16))
	return id
}

// uvarint reads an unsigned varint of at most 32 bits.
func (b *body) uvarint() uint32 {
	var v uint64
	for shift := 0; shift < 35; shift += 7 {
		p := b.take(1)
		if len(p) == 0 {
			return 0
		}
		v |= uint64(p[0]&0x7f) << shift
		if p[0] < 0x80 {
			if v > 1<<32-1 {
				break
			}
			return uint32(v)
		}
	}
	b.refuse(errors.New("varint exceeds 32 bits"))
	return 0
}

// length reads the length of a byte field or array, -1 for null.
func (b *body) length(flexible bool) int {
	if flexible {
		return int(b.uvarint()) - 1
	}
	return int(b.int32())
}

// count reads the length of an array whose elements have the given minimum size in bytes.
func (b *body) count(flexible bool, minSize int) int {
	n := b.length(flexible)
	if n > b.rest()/minSize {
		b.refuse(errTruncated)
		return 0
	}
	return max(n, 0)
}

// nullableString reads a string; ok is false for null.
func (b *body) nullableString(flexible bool) (s string, ok bool) {
	var n int
	if flexible {
		n = int(b.uvarint()) - 1
	} else {
		n = int(b.int16())
	}
	if n < 0 {
		return "", false
	}
	if n > maxName {
		b.refuse(fmt.Errorf("string of %d bytes exceeds the limit of %d", n, maxName))
		return "", false
	}
	return string(b.take(n)), true
}

// string reads a string that may not be null.
func (b *body) string(flexible bool) string {
	s, ok := b.nullableString(flexible)
	if !ok && b.err == nil {
		b.refuse(errTruncated)
	}
	return s
}

// tags reads a section of tagged fields (KIP-482). If known is not nil, it receives each field as a separate body.
func (b *body) tags(known func(tag uint32, field *body)) {
	n := int(b.uvarint())
	if n > min(maxTags, b.rest()/2) {
		b.refuse(errTruncated)
		return
	}
	for range n {
		tag, size := b.uvarint(), int(b.uvarint())
		if known == nil || size > maxName {
			b.skip(size)
		} else {
			field := body{src: b.take(size)}
			known(tag, &field)
			if field.err != nil {
				b.fail(field.err)
			}
		}
		if b.err != nil {
			return
		}
	}
}

// error returns b.err annotated with the request's name.
func (b *body) error(name string, version int16) error {
	if b.err == nil {
		return nil
	}
	return fmt.Errorf("%s v%d: %w", name, version, b.err)
}
