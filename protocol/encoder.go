package protocol

import "encoding/binary"

// Endpoint is a leader's address.
type Endpoint struct {
	ID   int32
	Host string
	Port int32
	Rack *string
}

// encoder appends the fields of a response.
type encoder struct {
	dst      []byte
	version  int16
	flexible bool
}

func (e *encoder) int16(v int16) { e.dst = binary.BigEndian.AppendUint16(e.dst, uint16(v)) }
func (e *encoder) int32(v int32) { e.dst = binary.BigEndian.AppendUint32(e.dst, uint32(v)) }
func (e *encoder) int64(v int64) { e.dst = binary.BigEndian.AppendUint64(e.dst, uint64(v)) }
func (e *encoder) uvarint(v int) { e.dst = binary.AppendUvarint(e.dst, uint64(v)) }

// length appends the length of an array or byte field.
func (e *encoder) length(n int) {
	if e.flexible {
		e.uvarint(n + 1)
	} else {
		e.int32(int32(n))
	}
}

func (e *encoder) string(s string) {
	s = shorten(s) // only an error message can be too long
	if e.flexible {
		e.uvarint(len(s) + 1)
	} else {
		e.int16(int16(len(s)))
	}
	e.dst = append(e.dst, s...)
}

func (e *encoder) nullableString(s *string) {
	switch {
	case s != nil:
		e.string(*s)
	case e.flexible:
		e.uvarint(0)
	default:
		e.int16(-1)
	}
}

func (e *encoder) noTags() {
	if e.flexible {
		e.dst = append(e.dst, 0)
	}
}

// brokers appends the tags of a response: the endpoints of the leaders that it names (KIP-951). Versions before since
// do not have that tag, and the Java client fails on a tag that it knows only from a later version.
func (e *encoder) brokers(brokers []Endpoint, since int16) {
	if len(brokers) == 0 || e.version < since {
		e.noTags()
		return
	}
	field := encoder{version: e.version, flexible: true}
	field.endpoints(brokers)
	e.dst = append(e.dst, 1, 0) // one tag, number 0
	e.uvarint(len(field.dst))
	e.dst = append(e.dst, field.dst...)
}

func (e *encoder) endpoints(brokers []Endpoint) {
	e.length(len(brokers))
	for _, b := range brokers {
		e.int32(b.ID)
		e.string(b.Host)
		e.int32(b.Port)
		e.nullableString(b.Rack)
		e.noTags()
	}
}
