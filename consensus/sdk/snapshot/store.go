package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"

	"github.com/quorate/quorate/consensus"
)

// Store keeps the newest snapshot of one group, in a folder that may hold other
// files too. All methods may be called concurrently.
type Store struct {
	dir Dir

	saving sync.Mutex // one Save at a time
	mu     sync.Mutex // keeps the newest file from being replaced while it is opened
	newest consensus.SnapshotMeta
}

// OpenStore recovers or creates the store in dir, whose parent must exist. Errors wrap
// consensus.ErrStorageFailed.
func OpenStore(dir string) (*Store, error) {
	s := &Store{dir: Dir{Path: dir, Naming: DefaultNaming()}}
	if err := s.recover(); err != nil {
		return nil, fmt.Errorf("%w: snapshots in %s: %w", consensus.ErrStorageFailed, dir, err)
	}
	return s, nil
}

func (s *Store) recover() error {
	if err := s.dir.Recover(); err != nil {
		return err
	}
	newest, err := s.dir.Newest()
	if err != nil || newest.Index == 0 {
		return err
	}
	var r *Reader
	if s.newest, r, err = openFile(s.dir, newest); err != nil {
		return err
	}
	return errors.Join(r.Close(), s.dir.RemoveBelow(newest.Index))
}

// Newest describes the newest snapshot; Index 0 means that there is none.
func (s *Store) Newest() consensus.SnapshotMeta {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.newest
}

// Open opens the newest snapshot, or returns consensus.ErrNoSnapshot. It stays readable when a newer one replaces it.
// If the content is corrupt, the reader returns consensus.ErrSnapshotInvalid instead of io.EOF.
func (s *Store) Open() (consensus.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest.Index == 0 {
		return s.newest, nil, consensus.ErrNoSnapshot
	}
	_, r, err := openFile(s.dir, position(s.newest))
	if err != nil {
		return s.newest, nil, fmt.Errorf("open snapshot: %w", err)
	}
	return s.newest, r, nil
}

// Save durably stores r as the newest snapshot, ignoring m.Size. After an error, such as a
// broken stream or a full disk, the previous snapshot remains in use. It returns
// consensus.ErrSnapshotStale unless m is newer. The caller must have checked m against its
// log.
func (s *Store) Save(ctx context.Context, m consensus.SnapshotMeta, r io.Reader) error {
	s.saving.Lock()
	defer s.saving.Unlock()
	if err := s.save(ctx, m, r); err != nil {
		return fmt.Errorf("save snapshot at %d: %w", m.Index, err)
	}
	if err := s.dir.RemoveBelow(m.Index); err != nil { // the next Save tries again
		slog.Warn("an old snapshot could not be removed", "error", err)
	}
	return nil
}

func (s *Store) save(ctx context.Context, m consensus.SnapshotMeta, r io.Reader) error {
	if newest := s.Newest().Index; m.Index <= newest {
		return fmt.Errorf("%w, at %d", consensus.ErrSnapshotStale, newest)
	}
	head, err := encodeHead(m)
	if err != nil {
		return err
	}
	draft, err := s.dir.Write(func(w io.Writer) (err error) {
		m.Size, err = Seal(ctx, w, head, r)
		return err
	})
	if err != nil {
		return err
	}
	if err := draft.Publish(position(m)); err != nil {
		return errors.Join(err, draft.Discard())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.newest = m
	return nil
}
