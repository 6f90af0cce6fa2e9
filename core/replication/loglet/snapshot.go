package loglet

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/quorate/quorate/core/cluster/logchecksum"
)

// The names of the contents of a loglet's snapshots, without and with a checksum. docs/formats/loglet.md describes them.
const (
	snapshotFormat = "quorate.loglet.v1"
	checkedFormat  = "quorate.loglet.v2"
)

// format returns the format of a snapshot at p.
func (p position) format() string {
	if p.sum == 0 {
		return snapshotFormat
	}
	return checkedFormat
}

// maxSnapshotBytes is enough for ten million partitions.
const maxSnapshotBytes = 256 << 20

const (
	snapshotHeader = 8 + 8 + 8 + 4 + 8 + 4
	slotStateBytes = 4 + 8 + 8 + 4
	checkedTrailer = 8 + 4
)

// A snapshot is a machine's state at a checkpoint. The records are in the partitions' logs.
type snapshot struct {
	position
	known uint32
	slots []slotState // those that have changed since they joined
}

type slotState struct {
	number      uint32
	end         int64
	sealed      uint64
	sealedTerms int32
}

func (s snapshot) encode() []byte {
	be, b := binary.BigEndian, make([]byte, 0, snapshotHeader+len(s.slots)*slotStateBytes+checkedTrailer)
	b = be.AppendUint64(be.AppendUint64(be.AppendUint64(b, s.index), s.gate.Term), s.gate.Sequence)
	b = be.AppendUint32(be.AppendUint64(be.AppendUint32(b, uint32(s.terms)), uint64(s.bytes)), s.known)
	for _, state := range s.slots {
		b = be.AppendUint64(be.AppendUint32(b, state.number), uint64(state.end))
		b = be.AppendUint32(be.AppendUint64(b, state.sealed), uint32(state.sealedTerms))
	}
	if s.sum != 0 {
		b = be.AppendUint64(b, uint64(s.sum))
		b = be.AppendUint32(b, uint32(logchecksum.Digest(0).Add(b)))
	}
	return b
}

func decodeSnapshot(b []byte) (s snapshot, err error) {
	be := binary.BigEndian
	if end := len(b) - checkedTrailer; end >= snapshotHeader && (end-snapshotHeader)%slotStateBytes == 0 {
		s.sum = logchecksum.Sum(be.Uint64(b[end:]))
		if s.sum == 0 || be.Uint32(b[end+8:]) != uint32(logchecksum.Digest(0).Add(b[:end+8])) {
			return snapshot{}, errors.New(logchecksum.WrongSnapshot)
		}
		b = b[:end]
	}
	if len(b) < snapshotHeader || (len(b)-snapshotHeader)%slotStateBytes != 0 {
		return s, fmt.Errorf("a snapshot cannot have %d bytes", len(b))
	}
	s.index, s.gate.Term, s.gate.Sequence = be.Uint64(b), be.Uint64(b[8:]), be.Uint64(b[16:])
	s.terms, s.bytes, s.known = int32(be.Uint32(b[24:])), int64(be.Uint64(b[28:])), be.Uint32(b[36:])
	for b = b[snapshotHeader:]; len(b) > 0; b = b[slotStateBytes:] {
		s.slots = append(s.slots, slotState{be.Uint32(b), int64(be.Uint64(b[4:])), be.Uint64(b[12:]), int32(be.Uint32(b[20:]))})
	}
	return s, nil
}
