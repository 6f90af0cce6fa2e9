package hashicorpraft

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/snapshot"
)

// snapshots keeps the newest snapshot of the group: the host's, saved here, or
// one that the leader sent. The library only ever writes the second kind.
//
// A snapshot's index is always the host's applied index. The library would use its own,
// which is higher, so a replica restored from the snapshot would miss entries.
type snapshots struct {
	dir       snapshot.Dir
	installed func(raft.SnapshotMeta) // called once a leader's snapshot is stored
	received  func()                  // called for each chunk, because receiving occupies the library's main loop

	saves, installs atomic.Uint64

	mu     sync.Mutex
	newest raft.SnapshotMeta // Index 0 = none
}

var _ raft.SnapshotStore = (*snapshots)(nil)

// openSnapshots recovers and verifies the newest snapshot in dir, and removes older ones
// and drafts.
func openSnapshots(dir string) (*snapshots, error) {
	s := &snapshots{dir: snapshot.Dir{Path: dir, Naming: snapshotNaming}, installed: func(raft.SnapshotMeta) {}, received: func() {}}
	if err := s.dir.Recover(); err != nil {
		return nil, err
	}
	newest, err := s.dir.Newest()
	if err != nil || newest.Index == 0 {
		return s, err
	}
	if s.newest, err = verifyFile(s.dir.File(newest)); err != nil {
		return nil, err
	}
	return s, s.dir.RemoveExcept(newest)
}

// List implements raft.SnapshotStore.
func (s *snapshots) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest.Index == 0 {
		return nil, nil
	}
	m := s.newest
	return []*raft.SnapshotMeta{&m}, nil
}

// Open implements raft.SnapshotStore. It returns the content in its wire format. The file
// remains readable after it is replaced.
func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	f, m, err := openFile(filepath.Join(s.dir.Path, filepath.Base(id)))
	if err != nil {
		return nil, nil, err
	}
	return &m, f, nil
}

// open opens the host's bytes in the newest snapshot.
func (s *snapshots) open() (consensus.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock() // keeps the file from being replaced before it is open
	defer s.mu.Unlock()
	if s.newest.Index == 0 {
		return consensus.SnapshotMeta{}, nil, consensus.ErrNoSnapshot
	}
	f, m, err := openFile(filepath.Join(s.dir.Path, s.newest.ID))
	if err != nil {
		return consensus.SnapshotMeta{}, nil, err
	}
	format, c, err := readContent(f)
	if err != nil {
		return consensus.SnapshotMeta{}, nil, errors.Join(fmt.Errorf("%w: %w", consensus.ErrSnapshotInvalid, err), f.Close())
	}
	return consensus.SnapshotMeta{Index: m.Index, Term: m.Term, Format: format, Size: c.Size()}, c, nil
}

// save stores what the host wrote as the snapshot m.
func (s *snapshots) save(ctx context.Context, m fileMeta, format string, r io.Reader) error {
	k, err := s.create(m)
	if err != nil {
		return err
	}
	if err := writeContent(ctx, k.draft, format, r); err != nil {
		return errors.Join(err, k.Cancel())
	}
	if err := k.store(); err != nil {
		return err
	}
	s.saves.Add(1)
	return nil
}

// Create implements raft.SnapshotStore. The library calls it when a leader
// sends a snapshot, never for one of its own.
func (s *snapshots) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, cIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	return s.create(fileMeta{Version: v, Index: index, Term: term, Configuration: raft.EncodeConfiguration(c), ConfigurationIndex: cIndex})
}

func (s *snapshots) create(m fileMeta) (*sink, error) {
	head, err := m.encode()
	if err != nil {
		return nil, err
	}
	draft, err := s.dir.Create()
	if err != nil {
		return nil, err
	}
	k := &sink{s: s, draft: draft, meta: m}
	if _, err := draft.Write(head); err != nil {
		return nil, errors.Join(err, k.Cancel())
	}
	return k, nil
}

// sink is a snapshot that is being written.
type sink struct {
	s     *snapshots
	draft *snapshot.Draft
	meta  fileMeta
	done  bool
}

var _ raft.SnapshotSink = (*sink)(nil)

// ID implements raft.SnapshotSink.
func (k *sink) ID() string { return snapshotNaming.Name(k.meta.position()) }

// Write implements raft.SnapshotSink.
func (k *sink) Write(p []byte) (int, error) {
	k.s.received()
	return k.draft.Write(p)
}

// Cancel implements raft.SnapshotSink.
func (k *sink) Cancel() error {
	k.done = true
	return k.draft.Discard()
}

// Close implements raft.SnapshotSink. It verifies and stores a leader's snapshot, and
// notifies the group before the library continues.
func (k *sink) Close() error {
	if k.done {
		return nil
	}
	if _, err := verifyFile(k.draft.Path()); err != nil {
		return errors.Join(fmt.Errorf("a leader's snapshot: %w", err), k.Cancel())
	}
	if err := k.store(); err != nil {
		return err
	}
	k.s.installs.Add(1)
	k.s.installed(k.s.current())
	return nil
}

// store makes the snapshot durable and replaces the previous one.
func (k *sink) store() error {
	if err := k.publish(); err != nil {
		return errors.Join(err, k.Cancel())
	}
	k.done = true
	if err := k.s.dir.RemoveBelow(k.meta.Index); err != nil { // the next snapshot tries again
		slog.Warn("an old snapshot could not be removed", "error", err)
	}
	return nil
}

func (k *sink) publish() error {
	if err := k.draft.Sync(); err != nil {
		return err
	}
	s, at := k.s, k.meta.position()
	s.mu.Lock() // the host and the leader may both be storing a snapshot
	defer s.mu.Unlock()
	if at.Index < s.newest.Index || at.Index == s.newest.Index && at.Term != s.newest.Term {
		return fmt.Errorf("snapshot at %d: %w, at %d", at.Index, consensus.ErrSnapshotStale, s.newest.Index)
	}
	if err := k.draft.Publish(at); err != nil {
		return err
	}
	f, m, err := openFile(s.dir.File(at))
	if err != nil {
		return err
	}
	s.newest = m
	return f.Close()
}

// current returns the newest snapshot's meta; its Index is 0 if there is none.
func (s *snapshots) current() raft.SnapshotMeta {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.newest
}
