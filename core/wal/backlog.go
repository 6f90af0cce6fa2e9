package wal

// A backlog holds lazy appends that have left the queue while their logs are synced in place. Its memory
// is reused.
type backlog struct {
	parts  []*part
	shares []share              // ordered by first frame
	index  map[*Participant]int // into shares
}

// A share is one log's frames in a backlog.
type share struct {
	log    *Participant
	spare  int64 // payload bytes before the last frame
	last   commitEnd
	synced bool
}

// busy returns the shares that have at least the given number of spare bytes. It returns none unless they
// make up half of the backlog, because thin has to copy the rest.
func (b *backlog) busy(least int64) (busy []*share) {
	var total, spare int64
	for _, p := range b.parts {
		total += p.bytes
		for _, e := range p.ends {
			s := b.shareOf(e.log)
			s.spare, s.last = s.spare+s.last.bytes, e
		}
	}
	for i := range b.shares {
		if s := &b.shares[i]; s.spare >= least {
			busy, spare = append(busy, s), spare+s.spare
		}
	}
	if spare < total/2 {
		return nil
	}
	return busy
}

func (b *backlog) shareOf(l *Participant) *share {
	i, ok := b.index[l]
	if !ok {
		i = len(b.shares)
		b.index[l], b.shares = i, append(b.shares, share{log: l})
	}
	return &b.shares[i]
}

// thin drops the frames of the synced shares, except each one's last. That frame tells recovery that the
// earlier records were durable, so that it does not mistake damage to them for a torn write.
func (b *backlog) thin(partBytes int64) {
	var kept partQueue
	for _, p := range b.parts {
		for i, f := range p.frames.All() {
			e := p.ends[i]
			if s := b.shareOf(e.log); !s.synced || e == s.last {
				kept.add(f, e, whenDue, partBytes).Fill()
			}
		}
		p.release()
	}
	b.parts = kept.parts
}

// reset empties the backlog without releasing its parts.
func (b *backlog) reset() {
	clear(b.index)
	clear(b.shares)
	b.parts, b.shares = nil, b.shares[:0]
}
