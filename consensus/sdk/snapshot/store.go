package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"github.com/quorate/quorate/consensus"
)

// Layout describes a backend's own snapshot files. Naming and Decode are required.
type Layout struct {
	Naming Naming

	// Decode reads the header of f, if it has one, and returns the snapshot's index, term
	// and format, and a reader for the host's bytes. It does not close f.
	Decode func(f *os.File) (consensus.SnapshotMeta, *Reader, error)

	// Current returns the snapshot in use, for a backend that records it in its log. Such
	// a backend calls Draft.Publish, makes its record durable, and then calls Store.Prune.
	// If Current is nil, the file with the highest index is in use; see Store.Install.
	Current func() Position

	// VerifyOnRecover makes Recover check the whole snapshot, not just its header.
	VerifyOnRecover bool
}

// Store keeps the newest snapshot of one group, in a directory that may hold other
// files too. All methods but Recover may be called concurrently.
type Store struct {
	dir           directory
	layout        Layout
	defaultLayout bool

	saving     sync.Mutex // serializes Save
	installing sync.Mutex // serializes the renames of Install
	mu         sync.Mutex // guards newest
	newest     consensus.SnapshotMeta
}

// OpenStore recovers or creates a store with the default layout in dir, whose parent must
// exist. Errors wrap consensus.ErrStorageFailed.
func OpenStore(dir string) (*Store, error) {
	s := NewStore(dir, Layout{Naming: DefaultNaming(), Decode: decode})
	s.defaultLayout = true
	if err := s.Recover(); err != nil {
		return nil, err
	}
	return s, nil
}

// NewStore returns a store with a custom layout, without touching the disk. Call Recover
// first, unless the layout has a Current function and the store is only read.
func NewStore(dir string, layout Layout) *Store {
	return &Store{dir: directory{Path: dir, Naming: layout.Naming}, layout: layout}
}

// Path returns the store's directory.
func (s *Store) Path() string { return s.dir.Path }

// Recover creates the directory if necessary, checks the snapshot in use, and removes
// drafts and all other snapshots. Errors wrap consensus.ErrStorageFailed.
func (s *Store) Recover() error {
	if err := s.recover(); err != nil {
		return fmt.Errorf("%w: snapshots in %s: %w", consensus.ErrStorageFailed, s.dir.Path, err)
	}
	return nil
}

func (s *Store) recover() error {
	if err := s.dir.Recover(); err != nil {
		return err
	}
	at, err := s.dir.Newest()
	if err != nil {
		return err
	}
	if s.layout.Current != nil {
		at = s.layout.Current()
	}
	if at.Index > 0 {
		if s.newest, err = s.inspect(s.dir.File(at), at, s.layout.VerifyOnRecover); err != nil {
			return err
		}
	}
	return s.dir.RemoveExcept(at)
}

// Newest describes the snapshot in use; Index 0 means that there is none. If the layout
// has a Current function, only Index and Term are set.
func (s *Store) Newest() consensus.SnapshotMeta {
	if s.layout.Current != nil {
		at := s.layout.Current()
		return consensus.SnapshotMeta{Index: at.Index, Term: at.Term}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.newest
}

// Open opens the snapshot in use, or returns consensus.ErrNoSnapshot. It stays readable when a newer one replaces it.
// If the content is corrupt, the reader returns consensus.ErrSnapshotInvalid instead of io.EOF.
func (s *Store) Open() (m consensus.SnapshotMeta, _ io.ReadCloser, err error) {
	var r *Reader
	err = s.withNewest(func(at Position) (err error) {
		m, r, err = s.open(s.dir.File(at), at)
		return err
	})
	if err != nil {
		return s.Newest(), nil, err
	}
	return m, r, nil
}

// OpenFile is like Open, but returns the raw file, including its header.
func (s *Store) OpenFile() (f *os.File, err error) {
	err = s.withNewest(func(at Position) (err error) {
		f, err = os.Open(s.dir.File(at))
		return err
	})
	return f, err
}

// withNewest calls open for the snapshot in use. It retries after a failure if the
// snapshot was replaced in the meantime.
func (s *Store) withNewest(open func(Position) error) error {
	for {
		at := position(s.Newest())
		if at.Index == 0 {
			return consensus.ErrNoSnapshot
		}
		switch err := open(at); {
		case err == nil:
			return nil
		case position(s.Newest()) == at:
			return fmt.Errorf("open snapshot: %w", err)
		}
	}
}

// open opens a file that must hold the snapshot at the given position.
func (s *Store) open(path string, at Position) (consensus.SnapshotMeta, *Reader, error) {
	f, err := os.Open(path)
	if err != nil {
		return consensus.SnapshotMeta{}, nil, err
	}
	m, r, err := s.layout.Decode(f)
	if err == nil && position(m) != at {
		err = fmt.Errorf("its header belongs to %s", s.dir.Naming.Name(position(m)))
	}
	if err != nil {
		return m, nil, errors.Join(fmt.Errorf("%s: %w: %w", filepath.Base(path), consensus.ErrSnapshotInvalid, err), f.Close())
	}
	m.Size = r.Size()
	return m, r, nil
}

// inspect checks a file's header and, if whole is set, its content.
func (s *Store) inspect(path string, at Position, whole bool) (consensus.SnapshotMeta, error) {
	m, r, err := s.open(path, at)
	if err != nil {
		return m, err
	}
	if whole {
		_, err = io.Copy(io.Discard, r)
	}
	return m, errors.Join(err, r.Close())
}

// Verify checks the header and content of a draft, such as one received from a leader.
// Like Install, it is for layouts without a Current function.
func (s *Store) Verify(d *Draft, at Position) error {
	_, err := s.inspect(d.Path(), at, true)
	return err
}

// Install durably makes d the snapshot in use and removes older ones. It accepts the
// current position again, since a leader may resend a snapshot, and returns
// consensus.ErrSnapshotStale for any other position that is not newer. It discards d on failure.
func (s *Store) Install(d *Draft, at Position) error {
	if err := s.install(d, at); err != nil {
		return errors.Join(err, d.Discard())
	}
	s.Prune()
	return nil
}

func (s *Store) install(d *Draft, at Position) error {
	if s.layout.Current != nil {
		return fmt.Errorf("%w: the layout has a Current function; use Draft.Publish", consensus.ErrUnsupported)
	}
	if err := d.Sync(); err != nil {
		return err
	}
	m, err := s.inspect(d.Path(), at, false)
	if err != nil {
		return err
	}
	s.installing.Lock()
	defer s.installing.Unlock()
	if newest := position(s.Newest()); at.Index <= newest.Index && at != newest {
		return fmt.Errorf("snapshot at %d: %w, at %d", at.Index, consensus.ErrSnapshotStale, newest.Index)
	}
	if err := d.Publish(at); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.newest = m
	return nil
}

// Prune removes the snapshots older than the one in use. It keeps newer files, which may be
// about to take effect. A failure is only logged, because the next call tries again.
func (s *Store) Prune() {
	if err := s.dir.RemoveBelow(s.Newest().Index); err != nil {
		slog.Warn("an old snapshot could not be removed", "error", err)
	}
}

// Save durably stores r as the newest snapshot, ignoring m.Size. After an error, such as a
// broken stream or a full disk, the previous snapshot remains in use. It returns
// consensus.ErrSnapshotStale unless m is newer. The caller must have checked m against its
// log. With a custom layout, use Write and Install instead.
func (s *Store) Save(ctx context.Context, m consensus.SnapshotMeta, r io.Reader) error {
	s.saving.Lock()
	defer s.saving.Unlock()
	if err := s.save(ctx, m, r); err != nil {
		return fmt.Errorf("save snapshot at %d: %w", m.Index, err)
	}
	return nil
}

func (s *Store) save(ctx context.Context, m consensus.SnapshotMeta, r io.Reader) error {
	if !s.defaultLayout {
		return fmt.Errorf("%w: the store has a custom layout", consensus.ErrUnsupported)
	}
	if newest := s.Newest().Index; m.Index <= newest {
		return fmt.Errorf("%w, at %d", consensus.ErrSnapshotStale, newest)
	}
	head, err := encodeHead(m)
	if err != nil {
		return err
	}
	draft, err := s.Write(func(w io.Writer) error {
		_, err := Seal(ctx, w, head, r)
		return err
	})
	if err != nil {
		return err
	}
	return s.Install(draft, position(m))
}
