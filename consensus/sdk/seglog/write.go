package seglog

// growStep is the growth increment of a segment that was not preallocated, such as a log's
// first.
const growStep = 256 << 10

// largeWrite returns the size in bytes at or above which writing zeros first costs more than extending the file.
func (l *Log) largeWrite() int64 { return l.step / 4 }

// directWrite returns the size in bytes at or above which the page cache costs more than a separate request to the disk.
func (l *Log) directWrite() int64 { return l.step / 2 }

// writeFile writes records and a terminator at the end of the log.
func (l *Log) writeFile(records []record) error {
	size := int64(len(terminator))
	for i := range records {
		records[i].synced = uint32(l.synced)
		size += records[i].size()
	}
	l.appended.Add(size)
	end := l.end + size
	zeros := int64(len(terminator)) + max(l.fillBlock(end), l.fillAhead(end))
	if size >= l.directWrite() {
		return l.writeBlocks(records, zeros)
	}
	l.buf = l.buf[:0]
	for i := range records {
		l.buf = appendRecord(l.buf, l.active.sequence, &records[i])
	}
	l.buf = append(l.buf, make([]byte, zeros)...)
	_, err := l.active.file.WriteAt(l.buf, l.end)
	return err
}

// writeBlocks writes records and the zeros after them so that most of their blocks can bypass the page cache.
func (l *Log) writeBlocks(records []record, zeros int64) error {
	buf := l.buffers.get()
	defer l.buffers.put(buf)
	w := newBlockWriter(l.active.file, &l.direct, l.end, l.block, buf)
	for i := range records {
		l.buf = appendHeader(l.buf[:0], l.active.sequence, &records[i])
		w.add(l.buf)
		w.add(records[i].data)
	}
	l.buf = append(l.buf[:0], make([]byte, zeros)...)
	w.add(l.buf)
	return w.finish()
}

// fillAhead returns how many zeros must follow a write that ends at end. A small write that extends the file gets
// some, so that the next writes do not. Syncing an extended file has to wait for the file system's shared journal.
func (l *Log) fillAhead(end int64) int64 {
	if end <= l.filled || end-l.end >= l.largeWrite() {
		l.filled = max(l.filled, end)
		return 0
	}
	l.filled = max(end, min((end/l.step+1)*l.step, l.cfg.SegmentBytes))
	return l.filled - end
}

// fillBlock returns how many zeros complete the last block of a write that ends at end, if no earlier write has reached
// that block. The kernel would otherwise read its old content from the disk first.
func (l *Log) fillBlock(end int64) int64 {
	if end <= roundUp(l.end+int64(len(terminator)), l.block) {
		return 0
	}
	return max(0, min(roundUp(end, l.block), l.filled)-end)
}
