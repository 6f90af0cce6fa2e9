package seglog

// A blockWriter writes consecutive bytes to a file in three parts: the rest of the block in which they begin, whole
// blocks from an aligned buffer, and the last block. Only the middle part is written directly. The blocks
// that it shares with the previous and the next batch thus stay in the page cache, where small writes need them.
type blockWriter struct {
	file   File
	direct *directWriter
	block  int64
	buf    []byte // mirrors the file from base on
	base   int64  // a multiple of block
	done   int64  // how much of buf is not, or no longer, to be written
	err    error  // the first failure, after which nothing is written
}

// newBlockWriter returns a writer that starts at an offset. The capacity of buf must be a multiple of block.
func newBlockWriter(file File, direct *directWriter, at, block int64, buf []byte) *blockWriter {
	skip := at % block
	return &blockWriter{file: file, direct: direct, block: block, buf: buf[:skip], base: at - skip, done: skip}
}

func (w *blockWriter) add(p []byte) {
	for len(p) > 0 {
		if len(w.buf) == cap(w.buf) {
			full := int64(len(w.buf))
			w.writeCached(roundUp(w.done, w.block))
			w.writeDirect(full)
			w.buf, w.base, w.done = w.buf[:0], w.base+full, 0
		}
		n := min(len(p), cap(w.buf)-len(w.buf))
		w.buf, p = append(w.buf, p[:n]...), p[n:]
	}
}

// finish writes the rest, and returns the first error.
func (w *blockWriter) finish() error {
	end := int64(len(w.buf))
	w.writeCached(min(roundUp(w.done, w.block), end))
	w.writeDirect(roundUp(end, w.block) - w.block)
	w.writeCached(end)
	return w.err
}

// writeCached writes buf up to end through the page cache.
func (w *blockWriter) writeCached(end int64) {
	if w.err == nil && end > w.done {
		_, w.err = w.file.WriteAt(w.buf[w.done:end], w.base+w.done)
		w.done = end
	}
}

// writeDirect writes buf up to end past the page cache. Both done and end are multiples of block.
func (w *blockWriter) writeDirect(end int64) {
	if w.err == nil && end > w.done {
		_, w.err = w.direct.writeAt(w.file, w.buf[w.done:end], w.base+w.done)
		w.done = end
	}
}

func roundUp(n, unit int64) int64 { return (n + unit - 1) / unit * unit }
