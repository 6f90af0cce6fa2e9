package hashicorpraft

import (
	"context"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
)

// SaveSnapshot stores the host's state and the configuration at m.Index, then compacts the
// log down to its retention. It bypasses the library; see snapshots.
func (g *group) SaveSnapshot(ctx context.Context, m consensus.SnapshotMeta, r io.Reader) error {
	g.saving.Lock()
	defer g.saving.Unlock()
	commit, _ := g.commit.Get()
	previous := g.snapshots.files.Newest()
	switch {
	case g.leadership.closed.Load():
		return consensus.ErrShuttingDown
	case m.Index == 0 || m.Index > commit:
		return fmt.Errorf("save snapshot at %d: %w: the commit index is %d", m.Index, consensus.ErrInvalidArgument, commit)
	case m.Index <= previous.Index:
		return fmt.Errorf("save snapshot at %d: %w, at %d", m.Index, consensus.ErrSnapshotStale, previous.Index)
	}
	members := g.store.configurationAt(m.Index)
	meta, err := g.describe(members, m.Index)
	if err != nil {
		return fmt.Errorf("save snapshot at %d: %w", m.Index, err)
	}
	if err := g.snapshots.save(ctx, meta, m.Format, r); err != nil {
		return fmt.Errorf("save snapshot at %d: %w", m.Index, err)
	}
	if err := g.store.cover(meta.Index, meta.Term, members); err != nil {
		return err
	}
	g.bytes.Store(0)
	g.wish.Update(g.logLength)
	if m.Index <= g.spec.Tuning.RetainEntries {
		return nil
	}
	return g.store.compact(m.Index - g.spec.Tuning.RetainEntries)
}

// describe returns the library's metadata for a snapshot at index.
func (g *group) describe(members configuration, index uint64) (fileMeta, error) {
	m := fileMeta{
		Version: raft.SnapshotVersionMax, Index: index,
		Configuration: raft.EncodeConfiguration(members.Configuration), ConfigurationIndex: members.index,
	}
	var l raft.Log
	if err := readOutline(g.store.wal, index, &l); err != nil {
		return m, fmt.Errorf("read entry %d: %w", index, err)
	}
	m.Term = l.Term
	return m, nil
}

// logLength is the input for g.wish.
func (g *group) logLength() (committed, snapshot, bytes uint64) {
	committed, _ = g.commit.Get()
	return committed, g.store.snapshotIndex(), g.bytes.Load()
}
