package filecache

import "slices"

// backlog holds a tail's full buffers until File.WriteBacklog writes them. Each has MaxTail bytes and
// belongs at a multiple of MaxTail, so the disk can take it without the page cache.
type backlog struct {
	open    bool // full buffers join it, instead of being written by the append that filled them
	buffers []*[]byte
}

func (b *backlog) size() int64 { return int64(len(b.buffers)) * MaxTail }

// pieces lists the buffered bytes, followed by more.
func (b *backlog) pieces(more ...[]byte) [][]byte {
	all := make([][]byte, 0, len(b.buffers)+len(more))
	for _, buffer := range b.buffers {
		all = append(all, *buffer)
	}
	return append(all, more...)
}

// read copies the bytes after the first skip into p, and returns their number.
func (b *backlog) read(p []byte, skip int64) (n int) {
	for at := skip; at < b.size() && n < len(p); at = skip + int64(n) {
		n += copy(p[n:], (*b.buffers[at/MaxTail])[at%MaxTail:])
	}
	return n
}

// drop frees the buffers that hold the oldest bytes.
func (b *backlog) drop(bytes int64, m *tailMemory) {
	n := int(bytes / MaxTail)
	for _, buffer := range b.buffers[:n] {
		m.giveFull(buffer)
	}
	b.buffers = slices.Delete(b.buffers, 0, n)
}
