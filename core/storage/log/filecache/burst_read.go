package filecache

// lacksBefore reports whether the file lacks any bytes before a position, because they are only in the pool.
func (b *burstTail) lacksBefore(at int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.written < min(at, b.end)
}

// read copies the first bytes of p from the pool. If the very first is not there, it returns how many to read elsewhere instead.
func (b *burstTail) read(p []byte, at int64) (copied, elsewhere int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	to := at + int64(len(p))
	for _, next := range b.overlapping(at, to) {
		if !next.pin() {
			continue
		}
		if next.from <= at {
			copied = copy(p, next.between(at, to))
		}
		next.unpin()
		return copied, int(max(0, next.from-at))
	}
	return 0, len(p)
}

// holds reports whether all bytes between two positions are in the pool.
func (b *burstTail) holds(from, to int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.overlapping(from, to) {
		if p.from > from || p.ended() {
			return false
		}
		from = p.to
	}
	return from >= to
}

// lend implements Handle.Lend.
func (b *burstTail) lend(from, to int64, use func(pieces [][]byte)) bool {
	pinned, pieces := b.pin(from, to)
	if len(pinned) == 0 {
		return false
	}
	use(pieces)
	for _, l := range pinned {
		l.unpin()
	}
	return true
}

// pin pins the first bytes between two positions, as far as they are in the pool.
func (b *burstTail) pin(from, to int64) (pinned []loan, pieces [][]byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.overlapping(from, to) {
		if p.from > from || !p.pin() {
			break
		}
		pinned, pieces = append(pinned, p.loan), append(pieces, p.between(from, to))
		from = p.to
	}
	return pinned, pieces
}
