package logfile

import "encoding/binary"

// Index entry sizes in bytes. Both kinds start with their search key.
const (
	OffsetEntrySize = 8  // relative offset uint32, position uint32
	TimeEntrySize   = 12 // timestamp int64, relative offset uint32
)

// IndexEntry is an entry of an offset index or a time index. The unused field is zero.
type IndexEntry struct {
	Timestamp int64
	Relative  uint32 // offset minus the segment's base
	Position  uint32 // bytes
}

// DecodeIndexEntry decodes the first entry in b. width is OffsetEntrySize or TimeEntrySize.
func DecodeIndexEntry(b []byte, width int) IndexEntry {
	if width == TimeEntrySize {
		return IndexEntry{Timestamp: int64(binary.BigEndian.Uint64(b)), Relative: binary.BigEndian.Uint32(b[8:])}
	}
	return IndexEntry{Relative: binary.BigEndian.Uint32(b), Position: binary.BigEndian.Uint32(b[4:])}
}
