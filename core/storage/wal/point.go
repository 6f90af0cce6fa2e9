package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// Place is a byte position in the segments of a log.
type Place struct {
	Segment  int64 // base offset
	Position int64 // bytes
}

// Before reports whether p precedes q.
func (p Place) Before(q Place) bool {
	return p.Segment < q.Segment || p.Segment == q.Segment && p.Position < q.Position
}

// Point is where the recovery of a log starts.
type Point struct {
	Segment       int64 // base offset, or -1 if unknown
	Position      int64 // durable bytes of the segment
	Offset        int64 // the offset at Position
	OffsetEntries int   // durable entries of the segment's offset index
	TimeEntries   int   // durable entries of its time index
	Durable       int64 // a log that ends before this offset has lost durable records
}

// NoPoint is the Point of a log about which nothing is known.
var NoPoint = Point{Segment: -1}

const pointSize = 16 + 4 + 8 + 8 + 8 + 4 + 4 + 8

// encodePoints returns the state stored in a ring checkpoint. The encoding is deterministic.
func encodePoints(points map[Owner]Point) []byte {
	owners := SortedOwners(points)
	b := make([]byte, 0, len(points)*pointSize)
	for _, o := range owners {
		p := points[o]
		b = append(b, o.TopicID[:]...)
		b = binary.BigEndian.AppendUint32(b, uint32(o.Partition))
		for _, n := range []int64{p.Segment, p.Position, p.Offset} {
			b = binary.BigEndian.AppendUint64(b, uint64(n))
		}
		b = binary.BigEndian.AppendUint32(b, uint32(p.OffsetEntries))
		b = binary.BigEndian.AppendUint32(b, uint32(p.TimeEntries))
		b = binary.BigEndian.AppendUint64(b, uint64(p.Durable))
	}
	return b
}

// SortedOwners returns the keys of points in order.
func SortedOwners(points map[Owner]Point) []Owner {
	owners := make([]Owner, 0, len(points))
	for o := range points {
		owners = append(owners, o)
	}
	slices.SortFunc(owners, func(a, b Owner) int {
		if c := slices.Compare(a.TopicID[:], b.TopicID[:]); c != 0 {
			return c
		}
		return int(a.Partition) - int(b.Partition)
	})
	return owners
}

// DecodePoints decodes the recovery points stored in a ring checkpoint.
func DecodePoints(b []byte) (map[Owner]Point, error) {
	if len(b)%pointSize != 0 {
		return nil, fmt.Errorf("recovery points have an invalid length of %d bytes", len(b))
	}
	points := make(map[Owner]Point, len(b)/pointSize)
	for e := range slices.Chunk(b, pointSize) {
		number := func(at int) int64 { return int64(binary.BigEndian.Uint64(e[at:])) }
		o := Owner{TopicID: [16]byte(e[:16]), Partition: int32(binary.BigEndian.Uint32(e[16:]))}
		p := Point{
			Segment: number(20), Position: number(28), Offset: number(36),
			OffsetEntries: int(binary.BigEndian.Uint32(e[44:])), TimeEntries: int(binary.BigEndian.Uint32(e[48:])), Durable: number(52),
		}
		if p.Segment < -1 || p.Position < 0 || p.Offset < 0 || p.Durable < 0 {
			return nil, errors.New("a recovery point is negative")
		}
		points[o] = p
	}
	return points, nil
}
