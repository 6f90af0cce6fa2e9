package loglet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/quorate/quorate/consensus"
)

// entryVersion is the first byte of an entry's payload. docs/formats/loglet.md describes the rest.
const entryVersion = 1

// The sizes of the headers. An entry's has the version and the highest slot that it names; an operation's has the
// kind, the slot and the length of the data.
const (
	entryHeader = 1 + 4
	opHeader    = 1 + 4 + 4
)

type opKind byte

const (
	opAppend     opKind = iota + 1 // record batches, or what remains of them after parts
	opPart                         // the next part of batches that do not fit into one entry
	opStart                        // the new log start offset
	opSeal                         // the partition's last operation
	opCheckpoint                   // ends its entry; slot 0
	opChecksum                     // begins its entry; slot 0; the log's checksum after this entry
)

// An op is one operation of an entry.
type op struct {
	kind opKind
	slot uint32
	data []byte
}

// A draft is an entry from its first operation until it has been applied.
type draft struct {
	sequence uint64
	data     []byte // with the envelope
	payload  int    // where the payload begins in data
	closed   bool   // takes no more operations
	sends    int    // how often the backend got it
	result   <-chan consensus.Result
}

// spareDrafts holds applied drafts for their memory. Fresh pages cost more than copying the records does.
var spareDrafts = sync.Pool{New: func() any { return new(draft) }}

func newDraft(term, sequence uint64, capacity int) *draft {
	d := spareDrafts.Get().(*draft) //nolint:errcheck // the pool holds nothing else
	*d = draft{sequence: sequence, data: slices.Grow(d.data[:0], capacity)}
	d.data = consensus.Envelope{ExpectedTerm: term, Sequence: sequence}.Append(d.data)
	d.payload = len(d.data)
	d.data = append(d.data, entryVersion, 0, 0, 0, 0)
	return d
}

// release is called once d has been applied. If it was sent twice, one copy may still be on its way to the backend.
func (d *draft) release() {
	if d.sends == 1 {
		spareDrafts.Put(d)
	}
}

func (d *draft) add(o op) {
	highest := d.data[d.payload+1:]
	binary.BigEndian.PutUint32(highest, max(binary.BigEndian.Uint32(highest), o.slot))
	d.data = append(d.data, byte(o.kind))
	d.data = binary.BigEndian.AppendUint32(d.data, o.slot)
	d.data = binary.BigEndian.AppendUint32(d.data, uint32(len(o.data)))
	d.data = append(d.data, o.data...)
}

// parseEntry returns the highest slot that a payload names, and its operations.
func parseEntry(payload []byte) (highest uint32, ops []byte, err error) {
	if len(payload) < entryHeader {
		return 0, nil, errors.New("its header is truncated")
	}
	if payload[0] != entryVersion {
		return 0, nil, fmt.Errorf("it has version %d, want %d", payload[0], entryVersion)
	}
	return binary.BigEndian.Uint32(payload[1:]), payload[entryHeader:], nil
}

// nextOp splits off the first operation. Its data aliases ops.
func nextOp(ops []byte) (o op, rest []byte, err error) {
	if len(ops) < opHeader || uint64(binary.BigEndian.Uint32(ops[5:])) > uint64(len(ops)-opHeader) {
		return op{}, nil, errors.New("an operation is truncated")
	}
	end := opHeader + int(binary.BigEndian.Uint32(ops[5:]))
	o = op{kind: opKind(ops[0]), slot: binary.BigEndian.Uint32(ops[1:]), data: ops[opHeader:end]}
	switch {
	case o.kind < opAppend || o.kind > opChecksum:
		return op{}, nil, fmt.Errorf("operation %d is unknown", o.kind)
	case (o.kind == opStart || o.kind == opChecksum) && len(o.data) != 8, o.kind == opCheckpoint && end != len(ops):
		return op{}, nil, fmt.Errorf("operation %d is malformed", o.kind)
	}
	return o, ops[end:], nil
}
