package ring

import (
	"encoding/binary"
	"hash/crc32"
	"math"

	"github.com/quorate/quorate/protocol/record"
)

// Type is the kind of a frame.
type Type uint8

// The types of frames.
const (
	// Batches carries whole record batches, which are covered by their own CRCs.
	Batches Type = 1
	// Barrier has no payload. The caller defines its meaning.
	Barrier Type = 2
	// pad fills a round up to a multiple of blockSize.
	pad Type = 3
	// InPlace refers to batches that are already durable in their own file, so that they are not written twice. Its
	// payload is a Range.
	InPlace Type = 4
)

const (
	// HeaderSize is the size of a frame header in bytes.
	HeaderSize = 64
	// blockSize is the alignment of rounds in bytes: the largest sector or page that a torn write may
	// damage.
	blockSize = 4096
	// MaxPayload is the maximum payload in bytes. Recovery treats a larger payload as damage.
	MaxPayload = 128 << 20
)

// Owner identifies the source of a frame. It is opaque to the ring.
type Owner struct {
	ID   [16]byte
	Part int32
}

// Frame is one entry of the ring. The ring does not look at Base and Position.
type Frame struct {
	Type     Type
	Owner    Owner
	Base     int64
	Position uint32
	Payload  []byte
}

// Positions of the fields in a frame's header. All numbers are big endian.
//
//	    0       2         3      4                8
//	    +-------+---------+------+----------------+
//	 0  | magic | version | type | payload length |
//	    +-------+---------+------+----------------+
//	 8  | file sequence number                    |
//	    +-----------------------------------------+
//	16  | LSN                                     |
//	    +------------------------+----------------+
//	24  | LSN - durable LSN      | Owner.Part     |
//	    +------------------------+----------------+
//	32  | Owner.ID (16 bytes)                     |
//	    +-----------------------------------------+
//	48  | Base                                    |
//	    +------------------------+----------------+
//	56  | Position               | CRC-32C        |
//	    +------------------------+----------------+
//	64  | payload ...
const (
	magicAt      = 0
	versionAt    = 2
	typeAt       = 3
	lengthAt     = 4
	sequenceAt   = 8
	lsnAt        = 16
	durableLagAt = 24
	partAt       = 28
	ownerAt      = 32
	baseAt       = 48
	positionAt   = 56
	crcAt        = 60
)

const (
	magic   = 0x5157 // "QW"
	version = 1
	// inPlaceVersion adds the type InPlace. Checkpoints do not have this version.
	inPlaceVersion = 2
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// batchPrefixSize is the number of bytes at the start of a batch that the batch's CRC does not cover: base offset,
// length, leader epoch, magic and the CRC itself.
const batchPrefixSize = 21

// payloadCRC returns the CRC of the payload bytes that no batch CRC covers. ok is false if the payload
// does not match its type.
func payloadCRC(t Type, payload []byte) (crc uint32, ok bool) {
	switch t {
	case Batches:
		for rest := payload; len(rest) > 0; {
			var b record.Batch
			var err error
			if b, rest, err = record.Next(rest); err != nil {
				return 0, false
			}
			crc = crc32.Update(crc, castagnoli, b[:batchPrefixSize])
		}
		return crc, len(payload) > 0
	case InPlace:
		_, ok := decodeRange(payload)
		return crc32.Checksum(payload, castagnoli), ok
	case Barrier:
		return 0, len(payload) == 0
	case pad:
		return 0, len(payload) < 2*blockSize
	}
	return 0, false
}

// batchesIntact reports whether all batches in a payload have valid CRCs.
func batchesIntact(t Type, payload []byte) bool {
	if t != Batches {
		return true
	}
	for b, err := range record.Split(payload) {
		if err != nil || b.Magic() != 2 || !b.CheckCRC() {
			return false
		}
	}
	return true
}

// encodeFrame writes the header fields that do not depend on the frame's position. The CRC field
// temporarily holds the payload's CRC.
func encodeFrame(h []byte, f *Frame, crc uint32) {
	binary.BigEndian.PutUint16(h[magicAt:], magic)
	h[versionAt], h[typeAt] = version, byte(f.Type)
	binary.BigEndian.PutUint32(h[lengthAt:], uint32(len(f.Payload)))
	binary.BigEndian.PutUint32(h[partAt:], uint32(f.Owner.Part))
	copy(h[ownerAt:], f.Owner.ID[:])
	binary.BigEndian.PutUint64(h[baseAt:], uint64(f.Base))
	binary.BigEndian.PutUint32(h[positionAt:], f.Position)
	binary.BigEndian.PutUint32(h[crcAt:], crc)
}

// decodeFrame is the inverse of encodeFrame. It leaves the payload empty.
func decodeFrame(h []byte) Frame {
	return Frame{
		Type:     Type(h[typeAt]),
		Owner:    Owner{ID: [16]byte(h[ownerAt : ownerAt+16]), Part: int32(binary.BigEndian.Uint32(h[partAt:]))},
		Base:     int64(binary.BigEndian.Uint64(h[baseAt:])),
		Position: binary.BigEndian.Uint32(h[positionAt:]),
	}
}

// place is a frame's location in the ring.
type place struct {
	sequence uint64 // file sequence number: the run in the upper half, a count in the lower
	lsn      uint64
	durable  uint64 // everything before this LSN was durable when the frame was written
	inPlace  bool   // the frame gets inPlaceVersion, because this round or an earlier one of the run has an InPlace frame
}

// runOf returns the run in which the file with that number was written.
func runOf(sequence uint64) uint64 { return sequence >> 32 }

// seal fills in the frame's position and CRC.
func seal(h []byte, p place) {
	if p.inPlace {
		h[versionAt] = inPlaceVersion
	}
	binary.BigEndian.PutUint64(h[sequenceAt:], p.sequence)
	binary.BigEndian.PutUint64(h[lsnAt:], p.lsn)
	binary.BigEndian.PutUint32(h[durableLagAt:], uint32(p.lsn-p.durable))
	crc := binary.BigEndian.Uint32(h[crcAt:])
	binary.BigEndian.PutUint32(h[crcAt:], crc32.Update(crc, castagnoli, h[:crcAt]))
}

// header is a decoded frame header.
type header struct {
	place
	frame  Frame // without payload
	length int
	crc    uint32
}

// decodeHeader decodes a header. ok is false if it is malformed.
func decodeHeader(h []byte) (d header, ok bool) {
	if binary.BigEndian.Uint16(h[magicAt:]) != magic || !knownVersion(h[versionAt]) {
		return d, false
	}
	length := binary.BigEndian.Uint32(h[lengthAt:])
	if length > MaxPayload {
		return d, false
	}
	d.length = int(length)
	d.sequence = binary.BigEndian.Uint64(h[sequenceAt:])
	d.lsn = binary.BigEndian.Uint64(h[lsnAt:])
	d.durable = d.lsn - uint64(binary.BigEndian.Uint32(h[durableLagAt:]))
	d.frame = decodeFrame(h)
	d.crc = binary.BigEndian.Uint32(h[crcAt:])
	return d, d.durable <= d.lsn && plausible(d.sequence, d.lsn)
}

// plausible reports whether a ring could have written this file sequence number and LSN. Both only grow, and a run may not
// start beyond half of their range, so they never overflow.
func plausible(sequence, lsn uint64) bool {
	return runOf(sequence) < math.MaxUint32 && lsn <= math.MaxInt64
}

// valid reports whether a header's CRC is right, given its bytes and its payload.
func (d *header) valid(h, payload []byte) bool {
	crc, ok := payloadCRC(d.frame.Type, payload)
	return ok && crc32.Update(crc, castagnoli, h[:crcAt]) == d.crc
}

// lengthOf returns the length of the payload that follows a header in a round.
func lengthOf(h []byte) int { return int(binary.BigEndian.Uint32(h[lengthAt:])) }
