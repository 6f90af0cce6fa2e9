package tiering

import (
	"context"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/remotelog"
)

func entriesOf(lines []line) (entries []remotelog.Entry) {
	for _, l := range lines {
		entries = append(entries, l.Entry)
	}
	return entries
}

// measure returns the Bytes and Newest of a pointer to some chunks.
func measure(entries []remotelog.Entry) (size, newest int64) {
	for _, e := range entries {
		size, newest = size+e.Bytes, max(newest, e.Newest)
	}
	return size, newest
}

// rewriteHead returns p with another catalog. Objects never change, so it copies the last entry's chunk under a new name.
// If aborts is set, the copy ends with their markers.
func (t *turn) rewriteHead(ctx context.Context, p metadata.Tier, entries []remotelog.Entry, aborts *aborts) (metadata.Tier, error) {
	last, version := len(entries)-1, p.Version+2 // above that of the chunks that were written for this catalog
	head, source, err := t.prepareCopy(ctx, entries[last], p.End+aborts.count(), version)
	if err != nil {
		return p, err
	}
	head.Start, head.Chunks, head.Epochs = p.Start, entries[:last], epochsOf(&p)
	if aborts != nil {
		aborts.applyTo(head)
		head.Producers, source = nil, aborts.after(aborts.reverse(source)) // see isFromBeforeRestore
	}
	if err := t.put(ctx, head, source); err != nil {
		return p, err
	}
	next := pointerTo(head, version)
	next.Bytes, next.Newest = measure(append(entries[:last:last], head.Entry))
	return next, t.readBack(ctx, next.Chunk)
}

// prepareCopy returns a trailer without a catalog, and the batches, for a copy of an entry's offsets.
func (t *turn) prepareCopy(ctx context.Context, e remotelog.Entry, end, version int64) (*remotelog.Trailer, remotelog.Source, error) {
	name, err := t.newName(end, version)
	if err != nil {
		return nil, nil, err
	}
	old, err := t.loadTrailer(ctx, e.Ref)
	if err != nil {
		return nil, nil, err
	}
	next := t.newTrailer(name, e.Base, t.birth)
	next.Gaps, next.Newest, next.Aborted = old.Gaps, old.Newest, old.Aborted
	if old.End == end {
		next.Producers = old.Producers
	}
	return next, t.batchesOf(ctx, old, e.End), nil
}
