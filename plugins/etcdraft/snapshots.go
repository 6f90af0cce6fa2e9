package etcdraft

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/snapshot"
	"github.com/quorate/quorate/plugins/seglog"
)

const snapshotsFolder = "snapshots"

// snapshots stores a group's snapshots and compacts its log. A file contains only the
// host's bytes. It counts once the log's mark, which holds its size, checksum and
// configuration, refers to it. It is safe for concurrent use, but saves must not overlap.
type snapshots struct {
	dir     snapshot.Dir
	store   *storage
	writer  *writer
	history *history
	view    *view
	tuning  consensus.GroupTuning
	log     *slog.Logger

	wish       *snapshot.Wish
	bytesSince atomic.Uint64 // delivered since the newest snapshot
	transfers  transfers
	counts     snapshotCounts
	receiving  atomic.Bool // one receive at a time
}

func snapshotDir(dataDir string, group uint64) snapshot.Dir {
	return snapshot.Dir{Path: filepath.Join(dataDir, snapshotsFolder, strconv.FormatUint(group, 10)), Naming: snapshot.DefaultNaming()}
}

// openSnapshots checks that the marked snapshot exists and removes all others.
func openSnapshots(g *group, tuning consensus.GroupTuning) (*snapshots, error) {
	s := &snapshots{
		dir: snapshotDir(g.backend.cfg.DataDir, g.id), store: g.store, writer: g.backend.writer,
		history: g.history, view: g.view, tuning: tuning, log: g.log, wish: snapshot.NewWish(tuning),
	}
	if err := s.dir.Recover(); err != nil {
		return nil, fmt.Errorf("recover snapshot directory: %w", err)
	}
	mark := s.store.info().Mark
	marked := snapshot.Position{Term: mark.Term, Index: mark.Index}
	if marked.Index > 0 {
		if _, err := os.Stat(s.dir.File(marked)); err != nil {
			return nil, fmt.Errorf("%w: the log refers to a missing snapshot: %w", consensus.ErrStorageFailed, err)
		}
	}
	return s, s.dir.RemoveExcept(marked)
}

// save stores a snapshot from the host.
func (s *snapshots) save(ctx context.Context, m consensus.SnapshotMeta, r io.Reader) error {
	if err := s.check(m); err != nil {
		return err
	}
	file, digest, err := s.write(ctx, r)
	if err != nil {
		return err
	}
	meta := snapshotMeta{Config: s.history.at(m.Index), Format: m.Format, Size: digest.Size, SHA256: digest.SHA256}
	if err := s.commit(m, meta, file); err != nil {
		return errors.Join(fmt.Errorf("save snapshot %d: %w", m.Index, err), file.Discard())
	}
	s.counts.saved.Add(1)
	s.replaced(m.Index)
	s.log.Info("saved a snapshot", "index", m.Index, "bytes", digest.Size)
	return nil
}

func (s *snapshots) write(ctx context.Context, r io.Reader) (file *snapshot.Draft, digest snapshot.Digest, err error) {
	file, err = s.dir.Write(func(w io.Writer) (err error) {
		digest, err = snapshot.Copy(ctx, w, r)
		return err
	})
	if err != nil {
		return nil, digest, fmt.Errorf("write snapshot: %w", err)
	}
	return file, digest, nil
}

// check refuses a snapshot that is not one of this log's applied states.
func (s *snapshots) check(m consensus.SnapshotMeta) error {
	info := s.store.info()
	if m.Index <= info.Mark.Index {
		return fmt.Errorf("%w: at %d, got %d", consensus.ErrSnapshotStale, info.Mark.Index, m.Index)
	}
	if delivered, _ := s.view.delivered.Get(); m.Index > delivered {
		return fmt.Errorf("%w: snapshot at %d, committed up to %d", consensus.ErrInvalidArgument, m.Index, delivered)
	}
	if len(s.history.at(m.Index).Voters) == 0 {
		return fmt.Errorf("%w: a snapshot carries the members at its index, and they are not known here yet", consensus.ErrUnavailable)
	}
	term, err := s.store.log.Term(s.store.group, m.Index)
	if err != nil {
		return fmt.Errorf("%w: %w", consensus.ErrSnapshotStale, err)
	}
	if term != m.Term {
		return fmt.Errorf("%w: snapshot at %d/%d, the entry's term is %d", consensus.ErrInvalidArgument, m.Term, m.Index, term)
	}
	return nil
}

// commit makes the file durable and then the mark. The file is ignored until the mark is durable.
func (s *snapshots) commit(m consensus.SnapshotMeta, meta snapshotMeta, file *snapshot.Draft) error {
	data, err := meta.encode()
	if err != nil {
		return err
	}
	compacted, term, err := s.compactTo(m.Index)
	if err != nil {
		return err
	}
	if err := file.Publish(snapshot.Position{Term: m.Term, Index: m.Index}); err != nil {
		return err
	}
	err = s.writer.do(&seglog.Write{Group: s.store.group, Mark: &seglog.Mark{
		Index: m.Index, Term: m.Term, CompactedIndex: compacted, CompactedTerm: term, Data: data,
	}})
	if errors.Is(err, seglog.ErrInvalid) {
		return fmt.Errorf("%w: %w", consensus.ErrSnapshotStale, err)
	}
	return err
}

// compactTo returns the last entry to drop after a snapshot at index. It keeps the
// retention for slow followers, and all entries after any snapshot that is being sent.
func (s *snapshots) compactTo(index uint64) (compacted, term uint64, err error) {
	info := s.store.info()
	compacted = index - min(index, s.tuning.RetainEntries)
	compacted = max(compacted, s.store.log.IndexForBytes(s.store.group, index, int64(s.tuning.RetainBytes))-1)
	compacted = min(compacted, s.transfers.lowestIndex())
	compacted = max(min(compacted, index), info.Mark.CompactedIndex)
	term, err = s.store.log.Term(s.store.group, compacted)
	return compacted, term, err
}

// replaced cleans up once the mark of a snapshot at index is durable. Files above the
// mark are kept, because one may be about to be installed.
func (s *snapshots) replaced(index uint64) {
	if err := s.dir.RemoveBelow(s.store.info().Mark.Index); err != nil {
		s.log.Warn("remove old snapshots", "error", err)
	}
	s.history.forget(index)
	s.bytesSince.Store(0)
	s.wish.Update(s.logLength)
}

// logGrew counts newly delivered bytes and asks the host for a snapshot when one is due.
func (s *snapshots) logGrew(bytes uint64) {
	s.bytesSince.Add(bytes)
	if len(s.history.current().Voters) > 0 { // otherwise check would refuse it
		s.wish.Update(s.logLength)
	}
}

func (s *snapshots) logLength() (delivered, marked, bytes uint64) {
	delivered, _ = s.view.delivered.Get()
	return delivered, s.store.info().Mark.Index, s.bytesSince.Load()
}

// open opens the newest snapshot, and retries if that is replaced in the meantime.
func (s *snapshots) open() (consensus.SnapshotMeta, io.ReadCloser, error) {
	for {
		mark := s.store.info().Mark
		m, r, err := openSnapshot(s.dir, mark)
		if !errors.Is(err, os.ErrNotExist) || s.store.info().Mark.Index == mark.Index {
			return m, r, err
		}
	}
}

// openSnapshot opens the snapshot that mark refers to. The reader verifies the content.
func openSnapshot(dir snapshot.Dir, mark seglog.Mark) (consensus.SnapshotMeta, io.ReadCloser, error) {
	if mark.Index == 0 {
		return consensus.SnapshotMeta{}, nil, consensus.ErrNoSnapshot
	}
	meta, err := parseSnapshotMeta(mark.Data)
	if err != nil {
		return consensus.SnapshotMeta{}, nil, err
	}
	f, err := os.Open(dir.File(snapshot.Position{Term: mark.Term, Index: mark.Index}))
	if err != nil {
		return consensus.SnapshotMeta{}, nil, fmt.Errorf("open snapshot: %w", err)
	}
	m := consensus.SnapshotMeta{Index: mark.Index, Term: mark.Term, Format: meta.Format, Size: meta.Size}
	return m, snapshot.NewReader(f, snapshot.Digest{Size: meta.Size, SHA256: meta.SHA256}), nil
}
