package stored

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"

	"github.com/quorate/quorate/consensus"
)

const (
	// maxSnapshotBytes is limited because a snapshot passes through memory.
	maxSnapshotBytes = 256 << 20
	// snapshotAttempts bounds how often a call starts again because another replica has replaced the snapshot.
	snapshotAttempts = 10
)

var errSnapshotBusy = errors.New("other replicas keep replacing the snapshot")

func (g *group) SnapshotWanted() (uint64, <-chan struct{}) { return g.view.wish.Get() }

// SaveSnapshot replaces the snapshot that all replicas share. The leader then trims the log, and deletes the former snapshot.
func (g *group) SaveSnapshot(ctx context.Context, m consensus.SnapshotMeta, r io.Reader) error {
	data, err := io.ReadAll(io.LimitReader(r, maxSnapshotBytes+1))
	if err != nil {
		return err
	}
	if len(data) > maxSnapshotBytes {
		return fmt.Errorf("%w: the snapshot has more than %d bytes", consensus.ErrTooLarge, maxSnapshotBytes)
	}
	if !g.addWriter() {
		return consensus.ErrShuttingDown
	}
	defer g.writers.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(g.life, cancel)()

	h, err := g.refresh(ctx) // nothing may be written to a log that has ended or gone back
	if err != nil {
		return forHost(err)
	}
	if m.Index > h.last {
		return fmt.Errorf("%w: the log has no entry %d", consensus.ErrInvalidArgument, m.Index)
	}
	id := blobID{kind: snapshotKind, index: m.Index, term: m.Term, nonce: rand.Uint64()}
	newest, err := g.log.saveSnapshot(ctx, pointer{blobID: id, format: m.Format}, data)
	if err != nil {
		return unreachable(err)
	}
	g.view.noteSnapshot(newest.index)
	if newest.blobID != id {
		return consensus.ErrSnapshotStale
	}
	return nil
}

// saveSnapshot stores data under p, unless the store has a snapshot that is as new. It returns the pointer that the store then has.
func (l *storedLog) saveSnapshot(ctx context.Context, p pointer, data []byte) (pointer, error) {
	newest, err := l.readPointer(ctx)
	if err != nil || newest.index >= p.index {
		return newest, err
	}
	p.blob, err = l.putBlob(ctx, l.prefix, p.blob, data)
	if err != nil {
		l.discard(ctx, p.blob)
		return pointer{}, err
	}
	for range snapshotAttempts {
		err := l.putLingering(ctx, l.prefix+snapshotName, p.encode(), newest.version)
		if !errors.Is(err, ErrConflict) {
			return p, err // after an error the pointer may still name the parts, so only a sweep may delete them
		}
		newest, err = l.readPointer(ctx)
		if err != nil || newest.blobID == p.blobID {
			return newest, err
		}
		if newest.index >= p.index {
			l.discard(ctx, p.blob)
			return newest, nil
		}
	}
	return pointer{}, errSnapshotBusy
}

// discard deletes a snapshot that the pointer will never name. If that fails, the sweep after a later snapshot does it.
func (l *storedLog) discard(ctx context.Context, b blob) {
	if err := l.delete(ctx, b.keys(l.prefix)...); err != nil {
		slog.Debug("an unused snapshot stays in the store for now", "log", l.name(), "error", err)
	}
}

// Snapshot reads all parts before it returns, because they are deleted when another snapshot replaces them.
func (g *group) Snapshot(ctx context.Context) (consensus.SnapshotMeta, io.ReadCloser, error) {
	if lost := g.loss.entry.Load(); lost != nil {
		return consensus.SnapshotMeta{}, nil, unreachable(lostError(g.log.name(), *lost))
	}
	needed := g.view.seen().snapshot
	p, data, err := g.log.readSnapshot(ctx)
	switch {
	case errors.Is(err, errDamaged):
		err = fmt.Errorf("%w: %w", consensus.ErrSnapshotInvalid, err)
	case errors.Is(err, ErrMissing), err == nil && p.index < needed:
		// The leader's audit has it replaced.
		missing := fmt.Errorf("the snapshot of the log %s at entry %d is missing", g.log.name(), max(needed, p.index))
		err = unreachable(consensus.StoreDamaged.Wrap(missing))
	case err != nil:
		err = unreachable(err)
	case p.index == 0:
		err = consensus.ErrNoSnapshot
	}
	if err != nil {
		return consensus.SnapshotMeta{}, nil, err
	}
	m := consensus.SnapshotMeta{Index: p.index, Term: p.term, Format: p.format, Size: uint64(len(data))}
	return m, io.NopCloser(bytes.NewReader(data)), nil
}

// readSnapshot returns the newest snapshot, if there is one. The error is ErrMissing if the store has lost a part of it.
func (l *storedLog) readSnapshot(ctx context.Context) (pointer, []byte, error) {
	var incomplete blobID
	for range snapshotAttempts {
		p, err := l.readPointer(ctx)
		if err != nil || p.index == 0 {
			return p, nil, err
		}
		if p.blobID == incomplete {
			return p, nil, ErrMissing
		}
		data, err := l.getBlob(ctx, l.prefix, p.blob)
		if !errors.Is(err, ErrMissing) {
			return p, data, err
		}
		incomplete = p.blobID
	}
	return pointer{}, nil, errSnapshotBusy
}
