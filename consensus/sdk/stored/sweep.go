package stored

import (
	"context"
	"log/slog"
	"time"
)

// tidy deletes what the log no longer needs: at the start of the term, and after each snapshot. It also looks at intervals,
// for a snapshot that another replica has saved, for missing values, and to repeat what has failed.
func (l *leader) tidy(ctx context.Context) {
	var swept *pointer
	values := audit{g: l.g}
	for ctx.Err() == nil {
		_, saved := l.g.view.saved.Get()
		// Trimming follows the store, and not the view: a store that has gone back may have lost only its snapshot.
		p, err := l.g.log.readPointer(ctx)
		if err == nil && (swept == nil || *swept != p) {
			err = l.sweepBehind(ctx, p)
		}
		if err == nil {
			swept = &p
		} else if ctx.Err() == nil {
			slog.Warn("cannot delete what a log no longer needs; retrying", "log", l.g.log.name(), "error", err)
		}
		select {
		case <-saved:
		case <-time.After(l.g.log.timing.tidy):
			if err := values.run(ctx); err != nil && ctx.Err() == nil {
				slog.Warn("cannot check a log for missing values; retrying", "log", l.g.log.name(), "error", err)
			}
		case <-ctx.Done():
		}
	}
}

// sweepBehind has the leader trim the head behind p. It sweeps once that is committed.
func (l *leader) sweepBehind(ctx context.Context, p pointer) error {
	l.snapshot.Store(p.index)
	for {
		h, changed := l.g.view.head.Get()
		if h.snapshot >= p.index {
			return l.g.log.sweep(ctx, h, p)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// sweep deletes the blobs that neither the committed h and p nor their successors can refer to. It is safe however old
// they are, so a deposed leader may finish it.
func (l *storedLog) sweep(ctx context.Context, h *head, p pointer) error {
	keys, err := l.list(ctx, l.prefix)
	if err != nil {
		return err
	}
	var garbage []string
	earlier := map[blobID][]string{} // the keys of chunks from terms that can commit nothing more
	for _, key := range keys {
		id, ok := blobOf(l.prefix, key)
		switch {
		case !ok:
		case id.kind == snapshotKind && id.index <= p.index && id != p.blobID, id.kind == chunkKind && id.index < h.first:
			garbage = append(garbage, key)
		case id.kind == chunkKind && id.term < h.term:
			earlier[id] = append(earlier[id], key)
		}
	}
	if err := l.dropListed(ctx, earlier, h.chunks, h.first); err != nil {
		return err
	}
	for _, unlisted := range earlier {
		garbage = append(garbage, unlisted...)
	}
	return l.delete(ctx, garbage...)
}

// dropListed removes the chunks from candidates, and all that they list from the entry first on.
func (l *storedLog) dropListed(ctx context.Context, candidates map[blobID][]string, chunks []chunk, first uint64) error {
	for _, c := range chunks {
		delete(candidates, c.blobID)
		if c.level == 0 || c.index < first || len(candidates) == 0 {
			continue
		}
		content, err := l.readChunk(ctx, c)
		if err != nil {
			return err
		}
		if err := l.dropListed(ctx, candidates, content.chunks, first); err != nil {
			return err
		}
	}
	return nil
}
