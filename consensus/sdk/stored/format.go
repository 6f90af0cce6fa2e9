package stored

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/quorate/quorate/consensus"
)

// This file encodes the stored values, as docs/formats/store.md describes them.

const (
	formatVersion = 1
	frameBytes    = 1 + 4 // the version and the checksum

	// entryOverhead is the most that an entry adds to its data: two numbers and a flag.
	entryOverhead = binary.MaxVarintLen64 + 1 + binary.MaxVarintLen32
	// maxParts bounds what a damaged reference can allocate.
	maxParts = 2 * maxSnapshotBytes / minValueBytes
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum covers the key too, which exposes a driver that mixes up keys.
func checksum(key string, framed []byte) uint32 {
	return crc32.Update(crc32.Checksum([]byte(key), castagnoli), castagnoli, framed)
}

func frame(key string, content []byte) []byte {
	value := make([]byte, 0, len(content)+frameBytes)
	value = append(value, formatVersion)
	value = append(value, content...)
	return binary.BigEndian.AppendUint32(value, checksum(key, value))
}

func unframe(key string, value []byte) ([]byte, error) {
	if len(value) < frameBytes {
		return nil, errDamaged
	}
	framed, sum := value[:len(value)-4], value[len(value)-4:]
	if checksum(key, framed) != binary.BigEndian.Uint32(sum) {
		return nil, errDamaged
	}
	if framed[0] != formatVersion {
		return nil, errFormat
	}
	return framed[1:], nil
}

type encoder []byte

func (e *encoder) numbers(values ...uint64) {
	for _, v := range values {
		*e = binary.AppendUvarint(*e, v)
	}
}

func (e *encoder) bytes(b []byte) {
	e.numbers(uint64(len(b)))
	*e = append(*e, b...)
}

func (e *encoder) blob(b blob) { e.numbers(b.index, b.term, b.nonce, uint64(b.parts)) }

func (e *encoder) chunks(chunks []chunk) {
	e.numbers(uint64(len(chunks)))
	for _, c := range chunks {
		e.numbers(c.level)
		e.blob(c.blob)
	}
}

// entries leaves out the indexes, because whatever refers to the entries has the last one.
func (e *encoder) entries(entries []consensus.Entry) {
	e.numbers(uint64(len(entries)))
	for _, entry := range entries {
		var internal uint64
		if entry.Internal {
			internal = 1
		}
		e.numbers(entry.Term, internal)
		e.bytes(entry.Data)
	}
}

// entriesBytes returns an upper bound of the size of encoded entries.
func entriesBytes(entries []consensus.Entry) (size int) {
	for _, e := range entries {
		size += entryOverhead + len(e.Data)
	}
	return size
}

// decoder reads what an encoder wrote. After an error, it returns zeros.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) require(ok bool) {
	if !ok {
		d.rest = nil
		d.failed = true
	}
}

func (d *decoder) finish() error {
	if d.failed || len(d.rest) > 0 {
		return errDamaged
	}
	return nil
}

func (d *decoder) number() uint64 {
	v, n := binary.Uvarint(d.rest)
	d.require(n > 0)
	if d.failed {
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

// count reads the length of a list, whose items take at least one byte each.
func (d *decoder) count() int {
	n := d.number()
	d.require(n <= uint64(len(d.rest)))
	if d.failed {
		return 0
	}
	return int(n)
}

// bytes returns a part of the input, not a copy.
func (d *decoder) bytes() []byte {
	n := d.count()
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) blob(kind byte) blob {
	id := blobID{kind: kind, index: d.number(), term: d.number(), nonce: d.number()}
	parts := d.number()
	d.require(parts > 0 && parts <= maxParts)
	return blob{id, int(parts)}
}

func (d *decoder) chunks() []chunk {
	chunks := make([]chunk, d.count())
	for i := range chunks {
		chunks[i] = chunk{level: d.number(), blob: d.blob(chunkKind)}
	}
	return chunks
}

func (d *decoder) entries(last uint64) []consensus.Entry {
	entries := make([]consensus.Entry, d.count())
	d.require(uint64(len(entries)) <= last)
	before := last - uint64(len(entries))
	for i := range entries {
		entries[i] = consensus.Entry{Index: before + 1 + uint64(i), Term: d.number(), Internal: d.number() == 1, Data: d.bytes()}
	}
	return entries
}

func (h *head) encode() []byte {
	e := make(encoder, 0, 1024+entriesBytes(h.tail))
	e.numbers(h.counter, h.term, h.leader, h.first, h.last, h.snapshot, h.bytes)
	e.numbers(uint64(len(h.members)))
	for _, m := range h.members {
		e.numbers(m.ReplicaID, uint64(uint32(m.BrokerID)), uint64(m.Role))
		e.bytes([]byte(m.Address))
	}
	e.numbers(uint64(len(h.terms)))
	for _, t := range h.terms {
		e.numbers(t.index, t.nonce)
	}
	e.chunks(h.chunks)
	e.entries(h.tail)
	return e
}

func decodeHead(content []byte) (*head, error) {
	d := decoder{rest: content}
	h := &head{counter: d.number(), term: d.number(), leader: d.number(), first: d.number(), last: d.number(), snapshot: d.number(), bytes: d.number()}
	h.members = make([]consensus.Member, d.count())
	for i := range h.members {
		h.members[i] = consensus.Member{ReplicaID: d.number(), BrokerID: int32(d.number()), Role: consensus.MemberRole(d.number()), Address: string(d.bytes())}
	}
	h.terms = make([]termStart, d.count())
	for i := range h.terms {
		h.terms[i] = termStart{index: d.number(), nonce: d.number()}
	}
	h.chunks = d.chunks()
	h.tail = d.entries(h.last)
	return h, d.finish()
}

// chunkContent is what a chunk holds: entries at level 0, and chunks above it.
type chunkContent struct {
	entries []consensus.Entry
	chunks  []chunk
}

func (c chunkContent) encode() []byte {
	e := make(encoder, 0, 1024+entriesBytes(c.entries))
	e.chunks(c.chunks)
	e.entries(c.entries)
	return e
}

func decodeChunk(of chunk, content []byte) (chunkContent, error) {
	d := decoder{rest: content}
	c := chunkContent{chunks: d.chunks(), entries: d.entries(of.index)}
	for _, listed := range c.chunks {
		d.require(listed.level < of.level) // so that every descent ends
	}
	return c, d.finish()
}

// pointer is the value that names the newest snapshot. Its index is 0 if there is none.
type pointer struct {
	blob
	format string

	version string // the store's; not encoded
}

func (p pointer) encode() []byte {
	var e encoder
	e.blob(p.blob)
	e.bytes([]byte(p.format))
	return e
}

func decodePointer(content []byte) (pointer, error) {
	d := decoder{rest: content}
	p := pointer{blob: d.blob(snapshotKind), format: string(d.bytes())}
	return p, d.finish()
}

func (p position) encode() []byte {
	var e encoder
	e.numbers(p.index, p.term, p.nonce)
	return e
}

func decodePosition(content []byte) (position, error) {
	d := decoder{rest: content}
	p := position{index: d.number(), term: d.number(), nonce: d.number()}
	return p, d.finish()
}
