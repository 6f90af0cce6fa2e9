package producer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/quorate/quorate/protocol/record"
)

// Sizes and version of a producer snapshot.
const (
	snapshotVersion    = 1
	snapshotHeaderSize = 10 // version int16, CRC uint32, count int32
	snapshotEntrySize  = 46
	snapshotCRCAt      = 2
	snapshotBodyAt     = 6 // start of the bytes that the CRC covers
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// Snapshot encodes the state as Kafka's producer snapshot, version 1. Kafka writes one entry per
// producer; this writes one per remembered batch, oldest first, so that all in-flight retries survive
// a restart. Kafka can read it because the last entry wins.
func (ps *State) Snapshot() []byte {
	b := make([]byte, snapshotHeaderSize, snapshotHeaderSize+len(ps.known)*snapshotEntrySize)
	count := 0
	for _, p := range ps.known {
		batches := p.batches[:p.n]
		if p.n == 0 {
			batches = []Batch{{lastSequence: record.NoSequence, LastOffset: -1, Timestamp: p.timestamp}}
		}
		for _, e := range batches {
			b = binary.BigEndian.AppendUint64(b, uint64(p.id))
			b = binary.BigEndian.AppendUint16(b, uint16(p.epoch))
			b = binary.BigEndian.AppendUint32(b, uint32(e.lastSequence))
			b = binary.BigEndian.AppendUint64(b, uint64(e.LastOffset))
			b = binary.BigEndian.AppendUint32(b, uint32(e.offsetDelta))
			b = binary.BigEndian.AppendUint64(b, uint64(e.Timestamp))
			b = binary.BigEndian.AppendUint32(b, uint32(p.coordinatorEpoch))
			b = binary.BigEndian.AppendUint64(b, uint64(p.txnFirst))
			count++
		}
	}
	binary.BigEndian.PutUint16(b, snapshotVersion)
	binary.BigEndian.PutUint32(b[6:], uint32(count))
	binary.BigEndian.PutUint32(b[snapshotCRCAt:], checksum(b[snapshotBodyAt:]))
	return b
}

// Load replaces the state with a snapshot. On error the state is unchanged.
func (ps *State) Load(b []byte, now time.Time) error {
	entries, err := decodeSnapshot(b)
	if err != nil {
		return err
	}
	ps.known = nil
	ps.Begin()
	for _, e := range entries {
		e.seen = now
		if old := ps.known.get(e.id); old != nil && old.epoch == e.epoch && e.n == 1 && old.n < maxBatches {
			batches, n := old.batches, old.n
			batches[n] = e.batches[0]
			e.batches, e.n = batches, n+1
		}
		ps.put(&e, now)
	}
	ps.txns.reset(ps.openTransactions())
	return nil
}

// OpenIn returns the producers that have an open transaction in a snapshot, some more than once. It
// returns none for a snapshot that Load would refuse.
func OpenIn(snapshot []byte) (ids []int64) {
	entries, err := decodeSnapshot(snapshot)
	if err != nil {
		return nil
	}
	for i := range entries {
		if entries[i].txnFirst >= 0 {
			ids = append(ids, entries[i].id)
		}
	}
	return ids
}

// decodeSnapshot reads a producer snapshot: one producer for each entry, with at
// most one batch, in the order of the file.
func decodeSnapshot(b []byte) ([]entry, error) {
	if len(b) < snapshotHeaderSize {
		return nil, errors.New("too short")
	}
	if v := binary.BigEndian.Uint16(b); v != snapshotVersion {
		return nil, fmt.Errorf("version is %d", v)
	}
	if binary.BigEndian.Uint32(b[snapshotCRCAt:]) != checksum(b[snapshotBodyAt:]) {
		return nil, errors.New("CRC does not match")
	}
	count := binary.BigEndian.Uint32(b[snapshotBodyAt:])
	b = b[snapshotHeaderSize:]
	if uint64(len(b)) != uint64(count)*snapshotEntrySize {
		return nil, fmt.Errorf("%d entries do not fill %d bytes", count, len(b))
	}
	entries := make([]entry, 0, count)
	for e := range slices.Chunk(b, snapshotEntrySize) {
		entries = append(entries, decodeSnapshotEntry(e))
	}
	return entries, nil
}

func decodeSnapshotEntry(e []byte) entry {
	p := entry{
		id:               int64(binary.BigEndian.Uint64(e)),
		epoch:            int16(binary.BigEndian.Uint16(e[8:])),
		timestamp:        int64(binary.BigEndian.Uint64(e[26:])),
		coordinatorEpoch: int32(binary.BigEndian.Uint32(e[34:])),
		txnFirst:         int64(binary.BigEndian.Uint64(e[38:])),
	}
	batch := Batch{
		lastSequence: int32(binary.BigEndian.Uint32(e[10:])),
		LastOffset:   int64(binary.BigEndian.Uint64(e[14:])),
		offsetDelta:  int32(binary.BigEndian.Uint32(e[22:])),
		Timestamp:    p.timestamp,
	}
	if batch.LastOffset >= 0 {
		p.batches[0], p.n = batch, 1
	}
	return p
}
