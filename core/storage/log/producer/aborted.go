package producer

import (
	"encoding/binary"
	"fmt"

	"github.com/quorate/quorate/protocol/record"
)

// AbortedTransaction is a range of one producer's records that read_committed consumers skip.
type AbortedTransaction struct {
	ProducerID int64
	First      int64 // offset of its first record
	Last       int64 // offset of the marker
	LastStable int64 // the last stable offset once the marker is committed
}

// An entry of a transaction index, Kafka's version 0, all big endian.
const (
	AbortedSize    = 34 // version int16, then the fields of AbortedTransaction, int64 each
	AbortedVersion = 0
)

// Encode returns the transaction index entry for a.
func (a AbortedTransaction) Encode() (e [AbortedSize]byte) {
	binary.BigEndian.PutUint16(e[:], AbortedVersion)
	for i, n := range [...]int64{a.ProducerID, a.First, a.Last, a.LastStable} {
		binary.BigEndian.PutUint64(e[2+8*i:], uint64(n))
	}
	return e
}

// EncodeAborted returns the content of a transaction index.
func EncodeAborted(entries []AbortedTransaction) []byte {
	b := make([]byte, 0, len(entries)*AbortedSize)
	for _, a := range entries {
		e := a.Encode()
		b = append(b, e[:]...)
	}
	return b
}

// DecodeAborted decodes the first AbortedSize bytes of e.
func DecodeAborted(e []byte) (AbortedTransaction, error) {
	if v := binary.BigEndian.Uint16(e); v != AbortedVersion {
		return AbortedTransaction{}, fmt.Errorf("transaction index entry has version %d", v)
	}
	number := func(i int) int64 { return int64(binary.BigEndian.Uint64(e[2+8*i:])) }
	return AbortedTransaction{ProducerID: number(0), First: number(1), Last: number(2), LastStable: number(3)}, nil
}

// Follows reports whether a is plausible after an entry whose marker is at offset last.
func (a AbortedTransaction) Follows(last int64) bool {
	return a.Last > last && a.First >= 0 && a.First < a.Last && a.LastStable >= 0 && a.LastStable <= a.Last+1
}

// EndedBy reports whether b is the abort marker of a. b may be nil.
func (a AbortedTransaction) EndedBy(b record.Batch) bool {
	if b == nil || b.LastOffset() != a.Last || b.ProducerID() != a.ProducerID {
		return false
	}
	m, ok, err := b.Marker()
	return err == nil && ok && m.Type == record.Abort
}
