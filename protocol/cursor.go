package protocol

import "encoding/binary"

// cursor reads Kafka's primitive types off a byte slice. After the first short read it is marked
// bad and returns zeros. It never allocates.
type cursor struct {
	src []byte
	bad bool
}

func (c *cursor) fail() {
	c.src, c.bad = nil, true
}

// skip discards n bytes.
func (c *cursor) skip(n int) {
	if n < 0 || n > len(c.src) {
		c.fail()
		return
	}
	c.src = c.src[n:]
}

// take returns the next n bytes.
func (c *cursor) take(n int) []byte {
	if n < 0 || n > len(c.src) {
		c.fail()
		return nil
	}
	taken := c.src[:n:n]
	c.src = c.src[n:]
	return taken
}

func (c *cursor) int8() int8 {
	b := c.take(1)
	if b == nil {
		return 0
	}
	return int8(b[0])
}

func (c *cursor) int16() int16 {
	b := c.take(2)
	if b == nil {
		return 0
	}
	return int16(binary.BigEndian.Uint16(b))
}

func (c *cursor) int32() int32 {
	b := c.take(4)
	if b == nil {
		return 0
	}
	return int32(binary.BigEndian.Uint32(b))
}

// uvarint reads an unsigned varint of at most 32 bits.
func (c *cursor) uvarint() uint32 {
	v, n := binary.Uvarint(c.src[:min(len(c.src), 5)])
	if n <= 0 || v > 1<<32-1 {
		c.fail()
		return 0
	}
	c.src = c.src[n:]
	return uint32(v)
}

// stringLength reads the length of a string, -1 for null.
func (c *cursor) stringLength(flexible bool) int {
	if flexible {
		return int(c.uvarint()) - 1
	}
	return int(c.int16())
}

// length reads the length of a byte field or array, -1 for null.
func (c *cursor) length(flexible bool) int {
	if flexible {
		return int(c.uvarint()) - 1
	}
	return int(c.int32())
}

// maxTags is how many tagged fields one struct may have (KIP-482). Kafka's structs have only a
// few; half a million in one request would only waste CPU.
const maxTags = 1000

// tagCount reads the count of a tag section. Each tag needs at least two bytes.
func (c *cursor) tagCount() int {
	n := int(c.uvarint())
	if n > min(maxTags, len(c.src)/2) {
		c.fail()
		return 0
	}
	return n
}

// skipTags skips a section of tagged fields (KIP-482).
func (c *cursor) skipTags() {
	for range c.tagCount() {
		c.uvarint()
		c.skip(int(c.uvarint()))
		if c.bad {
			return
		}
	}
}
