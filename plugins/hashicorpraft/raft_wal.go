package hashicorpraft

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	raftwal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/quorate/quorate/consensus/sdk/datadir"
)

// openRaftWAL opens raft-wal v0.4.0 with workarounds for its known defects.
func openRaftWAL(dir string, segmentBytes int, log *slog.Logger) (wal, error) {
	return openRaftWALOn(&metadb.BoltMetaDB{}, dir, segmentBytes, log)
}

func openRaftWALOn(meta types.MetaStore, dir string, segmentBytes int, log *slog.Logger) (wal, error) {
	if err := rewriteFile(filepath.Join(dir, metadb.FileName)); err != nil {
		return nil, err
	}
	w, err := raftwal.Open(dir,
		raftwal.WithSegmentSize(segmentBytes),
		raftwal.WithMetaStore(meta),
		raftwal.WithSegmentFiler(filer{segment.NewFiler(dir, fs.New()), dir}),
		raftwal.WithLogger(logger{to: log.With("component", "raft-wal")}))
	if err != nil {
		return nil, errors.Join(err, meta.Close())
	}
	return &ownedLog{log: w, meta: meta}, nil
}

// filer opens segments that were sealed without an index. raft-wal creates such a segment whenever it truncates its
// newest segment, as happens to a leader that lost its term, and cannot read it after a restart
// (https://github.com/hashicorp/raft-wal/issues/31). Its recovery of the newest segment finds the entries by reading
// them, and works for these segments as well.
type filer struct {
	types.SegmentFiler
	dir string
}

// RecoverTail implements types.SegmentFiler. It rewrites the newest segment, which
// raft-wal assumes to be durable without syncing it.
func (f filer) RecoverTail(info types.SegmentInfo) (types.SegmentWriter, error) {
	if err := rewriteFile(filepath.Join(f.dir, segment.FileName(info))); err != nil {
		return nil, err
	}
	return f.SegmentFiler.RecoverTail(info)
}

// rewriteFile makes a file written by a previous process durable; see datadir.Rewrite. It
// ignores a missing file.
func rewriteFile(path string) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		err = datadir.Rewrite(datadir.File{File: f}, 0, info.Size())
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// Open implements types.SegmentFiler.
func (f filer) Open(info types.SegmentInfo) (types.SegmentReader, error) {
	if info.IndexStart != 0 {
		return f.SegmentFiler.Open(info)
	}
	r, err := f.SegmentFiler.RecoverTail(info)
	if err != nil {
		return nil, fmt.Errorf("read segment of entry %d: %w", info.BaseIndex, err)
	}
	if last := r.LastIndex(); last < info.MaxIndex {
		return nil, errors.Join(fmt.Errorf("%w: the segment of entry %d should end at %d, but ends at %d",
			types.ErrCorrupt, info.BaseIndex, info.MaxIndex, last), r.Close())
	}
	return r, nil
}
