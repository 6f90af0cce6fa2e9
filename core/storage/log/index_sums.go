package log

import (
	"hash/crc32"
	"slices"
)

// indexSums holds the checksums of the entries that this process wrote to an index file, by pages of pageEntries. It
// covers a prefix of the file, and takes four bytes of memory per page. Its methods do not change what a copy reads.
type indexSums struct {
	entries int
	whole   []uint32
	partial uint32 // of the entries after the whole pages
}

// with adds the entries in b, which were written after the first at. They stay uncovered if earlier entries are.
func (s indexSums) with(at int, b []byte, width int) indexSums {
	if at != s.entries {
		return s
	}
	for len(b) > 0 {
		n := min(len(b)/width, pageEntries-s.entries%pageEntries)
		s.partial, b = crc32.Update(s.partial, crc32.IEEETable, b[:n*width]), b[n*width:]
		if s.entries += n; s.entries%pageEntries == 0 {
			s.whole, s.partial = append(s.whole, s.partial), 0
		}
	}
	return s
}

// prefix returns the checksums that remain valid if the file is cut to n entries.
func (s indexSums) prefix(n int) indexSums {
	if n >= s.entries {
		return s
	}
	return indexSums{entries: n - n%pageEntries, whole: slices.Clip(s.whole[:n/pageEntries])}
}

// pageOf returns the range of entries that share a checksum with entry i, which must be covered.
func (s indexSums) pageOf(i int) (first, n int, sum uint32) {
	first = i - i%pageEntries
	if number := i / pageEntries; number < len(s.whole) {
		return first, pageEntries, s.whole[number]
	}
	return first, s.entries - first, s.partial
}
