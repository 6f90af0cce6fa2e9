package schemas

import (
	"encoding/binary"
	"strconv"

	"github.com/google/uuid"
)

// The headers in which a serializer may name the schema, instead of before the payload.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

// ID names a schema by its number or by its GUID.
type ID struct {
	Number int32
	GUID   uuid.UUID
}

func (id ID) String() string {
	if id.Number != 0 {
		return strconv.Itoa(int(id.Number))
	}
	return id.GUID.String()
}

// frame is a key or a value in the wire format of Confluent's serializers.
type frame struct {
	id       ID
	payload  []byte
	inHeader bool
	indexes  []byte // what follows the id in the header
}

// frameOf looks for an id in the header, and then before the payload. There it takes only a number, since any bytes
// that begin with 1 would pass for a GUID.
func frameOf(stored, header []byte) (f frame, ok bool) {
	if f.id, f.indexes, ok = readID(header); ok {
		f.payload, f.inHeader = stored, true
		return f, true
	}
	f.id, f.payload, ok = readID(stored)
	return f, ok && f.id.Number != 0
}

// readID reads byte 0 and a number, or byte 1 and a GUID. Registries count from 1.
func readID(b []byte) (id ID, rest []byte, ok bool) {
	switch {
	case len(b) >= 5 && b[0] == 0:
		id.Number = int32(binary.BigEndian.Uint32(b[1:]))
		return id, b[5:], id.Number > 0
	case len(b) >= 17 && b[0] == 1:
		id.GUID = uuid.UUID(b[1:17])
		return id, b[17:], id != ID{}
	}
	return id, nil, false
}

// message returns a Protobuf message and the path to its type: the index of a message in the schema, that of a message
// nested in it, and so on.
func (f frame) message() (path []int, message []byte, ok bool) {
	if f.inHeader {
		path, _, ok = readPath(f.indexes, binary.Varint)
		return path, f.payload, ok
	}
	return readPath(f.payload, binary.Varint)
}

// readPath reads a count and that many indexes. A count of 0 stands for the first message.
func readPath(b []byte, varint func([]byte) (int64, int)) (path []int, rest []byte, ok bool) {
	count, size := varint(b)
	if size <= 0 || count < 0 || count > maxDepth {
		return nil, nil, false
	}
	b = b[size:]
	if count == 0 {
		return []int{0}, b, true
	}
	for range count {
		index, size := varint(b)
		if size <= 0 || index < 0 || index > maxSchemaBytes {
			return nil, nil, false
		}
		path, b = append(path, int(index)), b[size:]
	}
	return path, b, true
}

func unsignedVarint(b []byte) (n int64, size int) {
	unsigned, size := binary.Uvarint(b)
	return int64(unsigned), size
}
