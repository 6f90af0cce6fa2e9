package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// Filter selects the parts of a batch to keep when a log is compacted.
type Filter struct {
	// Keep reports whether to keep a record. It must not retain the record.
	Keep func(Record) bool
	// DeleteHorizon, in milliseconds since 1970, is assigned to a batch that has no horizon and keeps a tombstone (a
	// record without a value): the time after which tombstones may be removed (KIP-534).
	DeleteHorizon int64
	// KeepEmpty keeps the header of a batch with no remaining records. It is meant for a producer's
	// last batch, whose sequence number would otherwise be lost.
	KeepEmpty bool
	// NoHorizon leaves a batch without a horizon, because older values of its deleted keys may still be in the log.
	NoHorizon bool
}

// DeleteHorizon is when the batch's tombstones may be removed, in milliseconds since 1970, if a
// compaction has set that time.
func (b Batch) DeleteHorizon() (millis int64, ok bool) {
	return b.FirstTimestamp(), b.Attributes()&deleteHorizonBit != 0
}

// Filter appends to dst the retained part of the batch and returns its record count. It appends the
// original bytes if all records are kept, and nothing if none is. It preserves the records' offsets
// and timestamps, the header's offset range, the producer and the codec. It decompresses within
// limits. On an error, which wraps ErrMalformed if the records cannot be read, dst is unchanged.
func (b Batch) Filter(dst []byte, f Filter, limits DecompressLimits) (out []byte, kept int32, err error) {
	r := rewrite{base: b.FirstTimestamp(), attributes: b.Attributes(), max: NoTimestamp}
	var tombstones bool
	for record, err := range b.Records(limits) {
		if err != nil {
			return dst, 0, err
		}
		if f.Keep(record) {
			tombstones = tombstones || record.Value == nil
			r.kept = append(r.kept, record)
		}
	}
	_, horizon := b.DeleteHorizon()
	mark := tombstones && !horizon && !f.NoHorizon
	switch {
	case len(r.kept) == 0 && f.KeepEmpty:
		r.attributes &^= codecMask | deleteHorizonBit
		r.base, r.max = NoTimestamp, b.MaxTimestamp()
	case len(r.kept) == 0:
		return dst, 0, nil
	case len(r.kept) == int(b.Count()) && !mark:
		return append(dst, b...), b.Count(), nil
	case mark:
		r.attributes |= deleteHorizonBit
		r.base = f.DeleteHorizon
	case !horizon:
		r.base = r.kept[0].Timestamp
	}
	out, err = r.appendTo(dst, b)
	if err != nil {
		return dst, 0, err
	}
	return out, int32(len(r.kept)), nil
}

// rewrite builds a batch from a subset of another batch's records.
type rewrite struct {
	kept       []Record
	attributes int16
	base, max  int64 // timestamps, in milliseconds
}

func (r *rewrite) appendTo(dst []byte, from Batch) ([]byte, error) {
	at := len(dst)
	dst = append(dst, from[:HeaderSize]...)
	if len(r.kept) > 0 {
		var err error
		if dst, err = Compress(dst, from.Codec(), r.payload(from)); err != nil {
			return nil, fmt.Errorf("compress with %s: %w", from.Codec(), err)
		}
	}
	b := Batch(dst[at:])
	if len(b) > math.MaxInt32 {
		return nil, errors.New("batch exceeds 2 GiB")
	}
	binary.BigEndian.PutUint32(b[lengthAt:], uint32(len(b)-LogOverhead))
	binary.BigEndian.PutUint16(b[attributesAt:], uint16(r.attributes))
	binary.BigEndian.PutUint64(b[firstTimestampAt:], uint64(r.base))
	binary.BigEndian.PutUint64(b[maxTimestampAt:], uint64(r.max))
	binary.BigEndian.PutUint32(b[countAt:], uint32(len(r.kept)))
	b.sign()
	return dst, nil
}

// payload serialises the records, and finds their largest timestamp.
func (r *rewrite) payload(from Batch) (payload []byte) {
	var body []byte
	for _, record := range r.kept {
		r.max = max(r.max, record.Timestamp)
		body = appendBody(body[:0], record, record.Timestamp-r.base, record.Offset-from.BaseOffset())
		payload = binary.AppendVarint(payload, int64(len(body)))
		payload = append(payload, body...)
	}
	return payload
}
