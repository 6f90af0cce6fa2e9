package raftwal

import (
	"encoding/binary"
	"fmt"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"
)

// entryCodec is the format's number for this encoding of an entry: index, term and type as uvarints, data and extensions
// each after its length as a uvarint, and the time of the append in the binary form of package time.
const entryCodec = 1

// entryOverhead is enough for everything but the data and the extensions.
const entryOverhead = 5*binary.MaxVarintLen64 + 16

var errEntry = fmt.Errorf("%w: malformed entry", types.ErrCorrupt)

func encodeEntry(e *raft.Log) ([]byte, error) {
	b := make([]byte, 0, entryOverhead+len(e.Data)+len(e.Extensions))
	for _, number := range []uint64{e.Index, e.Term, uint64(e.Type)} {
		b = binary.AppendUvarint(b, number)
	}
	for _, field := range [][]byte{e.Data, e.Extensions} {
		b = append(binary.AppendUvarint(b, uint64(len(field))), field...)
	}
	return e.AppendedAt.AppendBinary(b)
}

// decodeEntry overwrites e, which then shares no memory with b.
func decodeEntry(b []byte, e *raft.Log) error {
	var kind uint64
	for _, number := range []*uint64{&e.Index, &e.Term, &kind} {
		value, n := binary.Uvarint(b)
		if n <= 0 {
			return errEntry
		}
		*number, b = value, b[n:]
	}
	e.Type = raft.LogType(kind)
	for _, field := range []*[]byte{&e.Data, &e.Extensions} {
		size, n := binary.Uvarint(b)
		if n <= 0 || size > uint64(len(b)-n) {
			return errEntry
		}
		end := n + int(size)
		*field, b = append([]byte(nil), b[n:end]...), b[end:]
	}
	if err := e.AppendedAt.UnmarshalBinary(b); err != nil {
		return fmt.Errorf("%w: %w", errEntry, err)
	}
	return nil
}
