package logfile

import "encoding/binary"

// Entry sizes in bytes. Both kinds begin with what they are searched by.
const (
	OffsetEntrySize = 8  // relative offset uint32, position uint32
	TimeEntrySize   = 12 // timestamp int64, relative offset uint32
)

// indexEntry is one entry of either kind; the other kind's fields are zero.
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
