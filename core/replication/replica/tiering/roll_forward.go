package tiering

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/tier"
)

// activate gives a partition a pointer. That precedes the first upload, so the metadata knows every folder with objects.
func (t *turn) activate(ctx context.Context) error {
	start := t.replica.Log.Start()
	if start > t.pointer.End { // a restore may have removed the pointer together with the setting
		if found, err := t.rollForward(ctx); found || err != nil {
			return err
		}
	}
	return t.commit(ctx, emptyAt(t.pointer.Version+1, start, -1))
}

// verify brings a restored pointer up to date with the store, and into the present era.
func (t *turn) verify(ctx context.Context) error {
	// An unreadable chunk must not keep the partition offline. If the log needs it, closeGap reports it.
	if found, err := t.rollForward(ctx); found || err != nil && !isLost(err) {
		return err
	}
	next := t.pointer
	next.Version++
	return t.commit(ctx, next)
}

// closeGap handles a log that starts after the pointer's end. Either the pointer was turned back, or this replica has
// applied the topic's retention just before it learned of the pointer, or it has lost the records.
func (t *turn) closeGap(ctx context.Context) error {
	if found, err := t.rollForward(ctx); found || err != nil {
		return err
	}
	start := t.replica.Log.Start()
	if t.pointer.Start == t.pointer.End || t.expired(t.pointer.Newest, t.replica.Log.Size()) {
		t.logger.Warn("the object store has no records to retain before the local log; the partition starts there", "start", start, "previous_start", t.pointer.Start)
		return t.commit(ctx, emptyAt(t.pointer.Version+1, start, -1))
	}
	// Raising the log start instead would delete all earlier chunks. The epochs in the gap are unknown, so it has none.
	next, err := t.putChunk(ctx, &tier.Trailer{Gaps: true}, start, func(int64) ([]byte, error) { return nil, nil })
	if err == nil {
		err = t.readBack(ctx, next.Chunk)
	}
	if err == nil {
		err = t.commit(ctx, next)
	}
	if err == nil {
		t.logger.Error("records are neither in the object store nor on the leader; consumers skip them", "first_offset", t.pointer.End, "last_offset", start-1)
	}
	return err
}

// rollForward moves the pointer to the latest chunk in the store that fits the partition's history. If there is none, but
// one that cannot be read, the error says so.
func (t *turn) rollForward(ctx context.Context) (found bool, err error) {
	chunks, err := t.list(ctx)
	if err != nil {
		return false, err
	}
	// A rehearsal of a restore has higher leader epochs than production will ever have.
	start := t.replica.Log.Start()
	rank := func(c listed) int {
		if t.sameEra(c) && c.End >= start {
			return 0
		}
		return 1
	}
	slices.SortFunc(chunks, func(a, b listed) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(b.LeaderEpoch, a.LeaderEpoch), cmp.Compare(b.Version, a.Version), cmp.Compare(b.End, a.End))
	})
	var unreadable error
	for _, c := range chunks {
		if !t.mayAdopt(c) {
			continue
		}
		trailer, err := t.loadListed(ctx, c)
		if isLost(err) {
			unreadable = fmt.Errorf("%w; put the object back, or delete it to do without its records", err)
			continue
		}
		if err != nil {
			return false, err
		}
		next := pointerTo(trailer, max(t.pointer.Version, c.Version)+1)
		if t.fits(&next) && (trailer.Birth >= t.birth || t.sameEra(c)) { // a restore may not know the birth
			return true, t.adopt(ctx, next, chunks)
		}
	}
	if unreadable == nil && t.pointer.Version == 0 && len(chunks) > 0 {
		t.logger.Error("the object store has chunks of the partition that do not lead up to its log; leaving them unused", "folder", t.folder, "chunks", len(chunks))
	}
	return false, unreadable
}

// sameEra reports whether a chunk comes from the cluster that wrote a restored pointer.
func (t *turn) sameEra(c listed) bool {
	return t.restored() && (c.Era == t.pointer.Era || t.pointer.Era == metadata.UnknownEra)
}

// mayAdopt judges a chunk by its name.
func (t *turn) mayAdopt(c listed) bool {
	p, l := t.pointer, t.replica.Log
	switch {
	case c.End <= p.End: // the pointer's own chunk shows how much of its catalog is left
		return t.restored() && path.Base(c.object.Name) == p.Chunk.Name
	case c.Version <= p.Version && (p.Off || c.Era == p.Era):
		return false
	case t.sameEra(c):
		return t.replica.Withheld || c.End <= t.replica.Settled
	}
	// It may come from a rehearsal of a restore, so it counts only if the log needs it and reaches it.
	return l.Start() > p.End && l.Start() <= c.End && c.End <= l.End() && (t.replica.Withheld || c.End <= t.replica.Committed)
}

// fits reports whether a chain has the same history as the pointer and the log.
func (t *turn) fits(next *metadata.Tier) bool {
	if next.Chunk == t.pointer.Chunk {
		return true
	}
	had, has := EpochAt(&t.pointer, t.pointer.End-1), EpochAt(next, t.pointer.End-1)
	l := t.replica.Log
	// A log that contradicts even the old pointer is about to be restarted, and is no evidence.
	return (had < 0 || has < 0 || had == has) && (!contradicts(l, next) || t.replica.Withheld && contradicts(l, &t.pointer))
}

// adopt commits a chain without its leading chunks that are gone. A trailer cannot know of deletions after its upload.
func (t *turn) adopt(ctx context.Context, next metadata.Tier, chunks []listed) error {
	if !t.pointer.Off {
		next.Start = max(next.Start, t.pointer.Start)
	}
	known := next.Start
	oldest := next.End
	for _, c := range chunks {
		if c.End > known {
			oldest = min(oldest, c.End)
		}
	}
	_, err := t.Chain(&next).First(t.load, func(e tier.Entry) (exists bool) {
		if e.End < oldest {
			next.Start = e.End
		}
		return e.End >= oldest
	})
	if err == nil || isLost(err) { // a lost page must not keep the partition offline
		// Measuring from offset 0 needs only the newest trailer. The expirer corrects the size before it deletes anything.
		next.Bytes, next.Newest, err = t.Chain(&metadata.Tier{Chunk: next.Chunk}).Measure(t.load)
	}
	if err == nil {
		err = t.commit(ctx, trimmed(next))
	}
	if err == nil && next.Start > known {
		t.logger.Warn("the oldest chunks are no longer in the object store; the partition starts after them", "start", next.Start, "previous_start", known)
	}
	if err == nil && next.End != t.pointer.End {
		t.logger.Info("brought the tiered offsets up to date with the object store", "start", next.Start, "end", next.End, "previous_start", t.pointer.Start, "previous_end", t.pointer.End)
	}
	return err
}
