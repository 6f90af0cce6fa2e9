//go:build ignore

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/quorate/quorate/consensus"
)

// A snapshot is one value, and passes through memory.
const (
	maxSnapshotBytes = 256 << 20
	snapshotTimeout  = time.Minute
)

func (g *group) SnapshotWanted() (uint64, <-chan struct{}) { return g.wish.Get() }

// SaveSnapshot replaces the snapshot that all replicas share, and trims the log behind it.
func (g *group) SaveSnapshot(ctx context.Context, m consensus.SnapshotMeta, r io.Reader) error {
	data, err := io.ReadAll(io.LimitReader(r, maxSnapshotBytes+1))
	if err != nil {
		return err
	}
	if len(data) > maxSnapshotBytes {
		return fmt.Errorf("%w: the snapshot has more than %d bytes", consensus.ErrTooLarge, maxSnapshotBytes)
	}
	row, err := g.query(ctx, snapshotTimeout, `
		WITH saved AS (
			UPDATE quorate_logs SET snapshot = $2, first = greatest(first, $6), bytes = 0
			WHERE id = $1 AND snapshot < $2 AND last >= $2 RETURNING *
		), stored AS (
			INSERT INTO quorate_snapshots SELECT id, $2, $3, $4, $5 FROM saved
			ON CONFLICT (log) DO UPDATE SET index = $2, term = $3, format = $4, data = $5
		), trimmed AS (
			DELETE FROM quorate_entries WHERE log = $1 AND index < (SELECT first FROM saved)
		)
		SELECT to_json(saved) FROM saved`, m.Index, m.Term, m.Format, data, m.Index+1-min(m.Index, g.retain))
	if err != nil || row != nil {
		return err
	}
	if row, err = g.refresh(ctx); err != nil {
		return err
	}
	if row.Snapshot < m.Index {
		return fmt.Errorf("%w: the log has no entry %d", consensus.ErrInvalidArgument, m.Index)
	}
	return consensus.ErrSnapshotStale // another replica was first
}

func (g *group) Snapshot(ctx context.Context) (m consensus.SnapshotMeta, _ io.ReadCloser, _ error) {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	var data []byte
	err := g.db.data.QueryRow(ctx, `SELECT index, term, format, data FROM quorate_snapshots WHERE log = $1`, g.id).Scan(&m.Index, &m.Term, &m.Format, &data)
	if errors.Is(err, pgx.ErrNoRows) {
		return m, nil, consensus.ErrNoSnapshot
	}
	m.Size = uint64(len(data))
	return m, io.NopCloser(bytes.NewReader(data)), unreachable(err)
}
