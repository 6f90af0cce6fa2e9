package raftwal

import (
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// MetaFile is the name of the file that every log has in its directory.
const MetaFile = metadb.FileName

// Open opens or creates the log in dir, which must exist. New segments have segmentBytes, and their last batch may exceed that.
func Open(dir string, segmentBytes uint32, logger *slog.Logger) (*Log, error) {
	return openOn(&metadb.BoltMetaDB{}, disk{}, dir, segmentBytes, logger)
}

func openOn(meta types.MetaStore, vfs types.VFS, dir string, segmentBytes uint32, logger *slog.Logger) (*Log, error) {
	l := &Log{meta: meta, files: segment.NewFiler(dir, vfs), segmentBytes: segmentBytes, logger: logger}
	if err := l.load(dir); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func (l *Log) load(dir string) error {
	if err := rewriteFile(dir, MetaFile); err != nil {
		return err
	}
	state, err := l.meta.Load(dir)
	if err != nil {
		return err
	}
	unlisted, err := l.files.List()
	if err != nil {
		return fmt.Errorf("list the segments: %w", err)
	}
	l.nextID = state.NextSegmentID
	if len(state.Segments) == 0 {
		if len(unlisted) > 0 {
			return fmt.Errorf("%w: %s has segments, but its %s lists none", types.ErrCorrupt, dir, MetaFile)
		}
		return l.startTail(nil, 1)
	}
	for i, info := range state.Segments {
		if err := l.loadSegment(dir, info, i == len(state.Segments)-1); err != nil {
			return fmt.Errorf("open segment %s: %w", segment.FileName(info), err)
		}
		delete(unlisted, info.ID)
	}
	for id, base := range unlisted {
		l.remove(types.SegmentInfo{ID: id, BaseIndex: base})
	}
	if full, _, err := l.tail().writer.Sealed(); err != nil || !full {
		return err
	}
	return l.rotate(l.tail().end(), 0) // the library also reports the index of a torn batch
}

// loadSegment opens a segment and adds it to the list.
func (l *Log) loadSegment(dir string, info types.SegmentInfo, isTail bool) (err error) {
	s := listed{SegmentInfo: info}
	follows := len(l.segments) == 0 || l.tail().end() == info.BaseIndex
	switch {
	case info.Codec != entryCodec:
		return fmt.Errorf("unknown codec %d", info.Codec)
	case !follows || info.MinIndex < info.BaseIndex || info.SealTime.IsZero() != isTail:
		return fmt.Errorf("%w: it does not fit its place in %s", types.ErrCorrupt, MetaFile)
	case isTail:
		s.writer, err = l.openTail(dir, info)
		s.reader = s.writer
	case info.IndexStart == 0:
		s.reader, err = l.scan(info, info.MaxIndex)
	default:
		s.reader, err = l.files.Open(info)
	}
	if err == nil {
		l.segments = append(l.segments, s)
	}
	return err
}

func (l *Log) openTail(dir string, info types.SegmentInfo) (types.SegmentWriter, error) {
	if err := rewriteFile(dir, segment.FileName(info)); err != nil {
		return nil, err
	}
	if info.MinIndex > info.BaseIndex { // a deletion has kept this entry, so it was durable
		return l.scan(info, info.MinIndex)
	}
	w, err := l.scan(info, 0)
	if errors.Is(err, os.ErrNotExist) {
		return l.files.Create(info)
	}
	return w, err
}

// scan finds a segment's entries by reading its file. They must reach the index atLeast.
func (l *Log) scan(info types.SegmentInfo, atLeast uint64) (types.SegmentWriter, error) {
	w, err := l.files.RecoverTail(info)
	if err != nil {
		return nil, err
	}
	if last := w.LastIndex(); last < atLeast {
		return nil, errors.Join(fmt.Errorf("%w: it should hold entry %d, but ends at %d", types.ErrCorrupt, atLeast, last), w.Close())
	}
	return w, nil
}
