package cluster

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// witness stands between one broker's process and its chain. It tells the auditor everything that
// the broker builds its images from, and every image that the broker saves.
type witness struct {
	consensus.Client
	chain *backendswitch.Log
	m     *machine
	late  bool // the broker started as an observer, which does not read from its chain

	position atomic.Uint64 // of the last entry or snapshot that the broker was given
	settled  atomic.Uint64 // a position that all parts of the broker have applied
}

func (w *witness) Subscribe(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	if reached := w.position.Load(); from <= reached {
		w.m.c.history.violate(positionsGrow, anyPartition, "%v reads from position %d after it reached %d", w.m, from, reached)
	}
	w.settled.Store(w.position.Load()) // a snapshot may have come last, and no entry may follow
	return w.Client.Subscribe(ctx, g, from, func(b consensus.Batch) error {
		for _, e := range b.Entries {
			if w.m.c.plan.lie.misleadsImages() { // a misled controller proposes on its own history
				break
			}
			before, after := w.m.c.auditor.applied(w.m, e)
			w.position.Store(e.Index)
			if after.Switch.Step == metadata.HandedOver && before.Switch.Step != metadata.HandedOver {
				break // the rest belongs to a sealed log; a broker that applies it shows that in its next entry
			}
		}
		err := handle(w.m.c.plan.lie.tell(w.m, g, b))
		w.settled.Store(w.position.Load())
		return err
	})
}

func (w *witness) Snapshot(ctx context.Context, g consensus.GroupID) (consensus.SnapshotMeta, io.ReadCloser, error) {
	meta, r, err := w.Client.Snapshot(ctx, g)
	if err != nil {
		return meta, r, err
	}
	content, err := w.check(r)
	w.position.Store(max(w.position.Load(), meta.Index))
	return meta, io.NopCloser(content), errors.Join(err, r.Close())
}

func (w *witness) SaveSnapshot(ctx context.Context, g consensus.GroupID, meta consensus.SnapshotMeta, r io.Reader) error {
	content, err := w.check(r)
	if err != nil {
		return err
	}
	return w.Client.SaveSnapshot(ctx, g, meta, content)
}

// check shows a snapshot to the auditor, and returns its content.
func (w *witness) check(r io.Reader) (io.Reader, error) {
	content, err := io.ReadAll(r)
	if err == nil && !w.m.c.plan.lie.misleadsImages() {
		w.m.c.auditor.shown(w.m, content)
	}
	return bytes.NewReader(content), err
}
