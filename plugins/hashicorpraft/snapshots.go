package hashicorpraft

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/snapshot"
)

// snapshots keeps the newest snapshot of the group: either saved locally by the host or
// received from the leader. The library only ever writes the second kind.
//
// A snapshot's index is always the host's applied index. The library would use its own
// index, which is higher, so a replica restored from the snapshot would miss entries.
type snapshots struct {
	files     *snapshot.Store
	installed func(raft.SnapshotMeta) // called once a leader's snapshot is stored
	received  func()                  // called for each chunk, because receiving occupies the library's main loop

	saves, installs atomic.Uint64
}

var _ raft.SnapshotStore = (*snapshots)(nil)

// openSnapshots recovers and verifies the newest snapshot in dir, and removes older ones
// and drafts.
func openSnapshots(dir string) (*snapshots, error) {
	files := snapshot.NewStore(dir, snapshot.Layout{Naming: snapshotNaming, Decode: decodeFile, VerifyOnRecover: true})
	return &snapshots{files: files, installed: func(raft.SnapshotMeta) {}, received: func() {}}, files.Recover()
}

// newest returns the newest snapshot's header. Its Index is 0 if there is no snapshot.
func (s *snapshots) newest() (m raft.SnapshotMeta, err error) {
	f, err := s.files.OpenFile()
	if errors.Is(err, consensus.ErrNoSnapshot) {
		return m, nil
	}
	if err != nil {
		return m, err
	}
	m, err = readMeta(f)
	return m, errors.Join(err, f.Close())
}

// cover passes the newest snapshot, if there is one, to a log that was just opened.
func (s *snapshots) cover(log *store) error {
	m, err := s.newest()
	if err != nil || m.Index == 0 {
		return err
	}
	return log.cover(m.Index, m.Term, configuration{m.Configuration, m.ConfigurationIndex})
}

// List implements raft.SnapshotStore.
func (s *snapshots) List() ([]*raft.SnapshotMeta, error) {
	m, err := s.newest()
	if err != nil || m.Index == 0 {
		return nil, err
	}
	return []*raft.SnapshotMeta{&m}, nil
}

// Open implements raft.SnapshotStore. It returns the content in its wire format. The file
// remains readable after it is replaced.
func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	f, err := os.Open(filepath.Join(s.files.Path(), filepath.Base(id)))
	if err != nil {
		return nil, nil, err
	}
	m, err := readMeta(f)
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("%w: %s: %w", consensus.ErrSnapshotInvalid, id, err), f.Close())
	}
	return &m, f, nil
}

// save stores the host's bytes as the snapshot m.
func (s *snapshots) save(ctx context.Context, m fileMeta, format string, r io.Reader) error {
	k, err := s.create(m)
	if err != nil {
		return err
	}
	if err := writeContent(ctx, k.draft, format, r); err != nil {
		return errors.Join(err, k.Cancel())
	}
	if err := s.files.Install(k.draft, m.position()); err != nil {
		return err
	}
	s.saves.Add(1)
	return nil
}

// Create implements raft.SnapshotStore. The library calls it when a leader
// sends a snapshot, never to take a snapshot of its own.
func (s *snapshots) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, cIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	return s.create(fileMeta{Version: v, Index: index, Term: term, Configuration: raft.EncodeConfiguration(c), ConfigurationIndex: cIndex})
}

func (s *snapshots) create(m fileMeta) (*sink, error) {
	head, err := m.encode()
	if err != nil {
		return nil, err
	}
	draft, err := s.files.Create()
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
	k.done = true
	if err := k.s.files.Verify(k.draft, k.meta.position()); err != nil {
		return errors.Join(fmt.Errorf("verify the leader's snapshot: %w", err), k.draft.Discard())
	}
	m, err := metaOf(k.draft.Path()) // read first, because nothing may fail after Install
	if err != nil {
		return errors.Join(err, k.draft.Discard())
	}
	if err := k.s.files.Install(k.draft, k.meta.position()); err != nil {
		return err
	}
	m.ID = k.ID() // the draft had a temporary name
	k.s.installs.Add(1)
	k.s.installed(m)
	return nil
}

func metaOf(path string) (m raft.SnapshotMeta, err error) {
	f, err := os.Open(path)
	if err != nil {
		return m, err
	}
	m, err = readMeta(f)
	return m, errors.Join(err, f.Close())
}
