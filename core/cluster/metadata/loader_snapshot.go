package metadata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/sleep"
)

// install reads the backend's newest snapshot and publishes it if it is ahead
// of the current image. It waits while the backend is not available.
func (l *Loader) install(ctx context.Context) error {
	for {
		img, err := l.readSnapshot(ctx)
		switch wrong, isWrong := errors.AsType[*wrongSnapshot](err); {
		case isWrong:
			return l.refuse(cmp.Or(l.Current().Lineage, wrong.lineage), err)
		case err == nil && !l.mayApply(l.Current().Lineage, img.Index):
			return errStopped
		case err == nil && img.Index > l.Current().Index:
			l.log.Info("metadata snapshot installed", "index", img.Index, "term", img.Term)
			img.witnessed = l.Current().witnessed
			l.leaveTrail(img, img.Index, img.Gate)
			l.tail.advance(img, nil)
			l.publish(l.Current(), img, func() { l.ended.restart(img.Gate) })
			return nil
		case err == nil:
			// Nothing newer: the backend compacted past us and has yet to expose the corresponding
			// snapshot.
			l.log.Warn("metadata log was compacted, but the new snapshot is not available yet", "index", img.Index)
			return sleep.OrError(ctx, l.cfg.RetryPause)
		case errors.Is(err, consensus.ErrUnavailable), errors.Is(err, consensus.ErrTimeout):
			if !sleep.For(ctx, l.cfg.RetryPause) {
				return ctx.Err()
			}
		default:
			return err
		}
	}
}

func (l *Loader) readSnapshot(ctx context.Context) (*Image, error) {
	meta, r, err := l.client.Snapshot(ctx, l.group)
	if err != nil {
		return nil, fmt.Errorf("open metadata snapshot: %w", err)
	}
	img, err := readSnapshotAs(meta, r)
	if closeErr := r.Close(); err == nil && closeErr != nil {
		err = fmt.Errorf("close metadata snapshot: %w", closeErr)
	}
	return img, err
}

func readSnapshotAs(meta consensus.SnapshotMeta, r io.Reader) (*Image, error) {
	if meta.Format != SnapshotFormat {
		return nil, fmt.Errorf("metadata snapshot %d has format %q, want %q", meta.Index, meta.Format, SnapshotFormat)
	}
	img, err := ReadSnapshot(r)
	if wrong, ok := errors.AsType[*wrongSnapshot](err); ok {
		wrong.Index = meta.Index
	}
	if err != nil {
		return nil, err
	}
	if img.Index == meta.Index && img.Term == meta.Term {
		return img, nil
	}
	err = fmt.Errorf("metadata snapshot of index %d, term %d holds index %d, term %d", meta.Index, meta.Term, img.Index, img.Term)
	if img.Lineage != 0 {
		err = &wrongSnapshot{logchecksum.Mismatch{Index: meta.Index, Reason: err.Error()}, img.Lineage}
	}
	return nil, err
}

// saveSnapshots saves the newest image whenever it satisfies the backend's request for a snapshot.
// Snapshots are saved one at a time, from an immutable image, while the log advances. A stopped log gets none, because
// the backend would then trim it.
func (l *Loader) saveSnapshots(ctx context.Context) error {
	saved := uint64(0)
	for ctx.Err() == nil {
		wanted, changed := l.client.SnapshotWanted(l.group)
		img, newer := l.newest()
		if _, stopped := l.Stopped(); stopped {
			break
		}
		if wanted > saved && img.Index >= wanted {
			saved = l.trySave(ctx, img, saved)
			continue
		}
		if wanted <= saved {
			newer = nil
		}
		select {
		case <-changed:
		case <-newer:
		case <-ctx.Done():
		}
	}
	return nil
}

// trySave saves img and returns the index that is saved now. After a failure it pauses, because the
// backend keeps requesting a snapshot.
func (l *Loader) trySave(ctx context.Context, img *Image, saved uint64) uint64 {
	err := l.saveSnapshot(ctx, img)
	if err == nil {
		return img.Index
	}
	l.log.Warn("metadata snapshot not saved", "index", img.Index, "error", err)
	t := time.NewTimer(10 * l.cfg.RetryPause)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
	return saved
}

// saveSnapshot streams img to the backend. It also succeeds if the backend has a newer snapshot.
func (l *Loader) saveSnapshot(ctx context.Context, img *Image) error {
	var writer sync.WaitGroup
	defer writer.Wait()
	r, w := io.Pipe()
	defer r.Close() //nolint:errcheck // always nil; it ends the writer
	writer.Go(func() { w.CloseWithError(img.WriteSnapshot(w)) })
	meta := consensus.SnapshotMeta{Index: img.Index, Term: img.Term, Format: SnapshotFormat}
	err := l.client.SaveSnapshot(ctx, l.group, meta, r)
	if errors.Is(err, consensus.ErrSnapshotStale) {
		return nil
	}
	if err == nil {
		l.log.Debug("metadata snapshot saved", "index", img.Index, "term", img.Term)
	}
	return err
}
