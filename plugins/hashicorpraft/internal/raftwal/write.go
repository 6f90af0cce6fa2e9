package raftwal

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// write runs a change of the log. After one has failed, the log must be opened again.
func (l *Log) write(change func() error) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.closed {
		return types.ErrClosed
	}
	if l.failed == nil {
		l.failed = change()
	}
	return l.failed
}

// StoreLog implements raft.LogStore.
func (l *Log) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements raft.LogStore. An empty log may begin at any index above 0.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	batch := make([]types.LogEntry, len(entries))
	for i, e := range entries {
		data, err := encodeEntry(e)
		if err != nil {
			return fmt.Errorf("encode entry %d: %w", e.Index, err)
		}
		batch[i] = types.LogEntry{Index: e.Index, Data: data}
	}
	return l.write(func() error { return l.append(batch) })
}

func (l *Log) append(batch []types.LogEntry) error {
	first, end := l.extent()
	if from := batch[0].Index; from != end {
		if first != end || from == 0 {
			return fmt.Errorf("entry %d does not follow entry %d", from, end-1)
		}
		if err := l.startTail(nil, from); err != nil {
			return err
		}
	}
	tail := l.tail()
	if err := tail.writer.Append(batch); err != nil {
		return err
	}
	full, indexStart, err := tail.writer.Sealed()
	if err != nil || !full {
		return err
	}
	return l.rotate(tail.end(), indexStart)
}

// DeleteRange implements raft.LogStore. The range must reach the log's first entry or its last.
func (l *Log) DeleteRange(from, to uint64) error {
	return l.write(func() error {
		first, end := l.extent()
		from, to = max(from, first), min(to, end-1)
		switch {
		case from > to:
			return nil
		case to == end-1:
			return l.rotate(from, 0)
		case from == first:
			return l.deleteBefore(to + 1)
		}
		return fmt.Errorf("entries %d to %d are in the middle of the log", from, to)
	})
}

func (l *Log) deleteBefore(first uint64) error {
	kept := slices.Clone(l.segments[l.find(first):])
	kept[0].MinIndex = first
	if err := l.commit(kept); err != nil {
		return err
	}
	l.publish(kept)
	return nil
}

// rotate starts a new tail at base, and drops any entries from there on. indexStart is the offset of the index in
// the old tail's file, or 0.
func (l *Log) rotate(base, indexStart uint64) error {
	if first, _ := l.extent(); base == first {
		return l.startTail(nil, base)
	}
	kept := slices.Clone(l.segments[:l.find(base-1)+1])
	last := &kept[len(kept)-1]
	last.MaxIndex = base - 1
	if last.writer != nil {
		last.writer, last.SealTime, last.IndexStart = nil, time.Now(), indexStart
	}
	return l.startTail(kept, base)
}

// startTail replaces the list with the given sealed segments and an empty tail.
func (l *Log) startTail(segments []listed, base uint64) error {
	info := types.SegmentInfo{
		ID: l.nextID, BaseIndex: base, MinIndex: base, Codec: entryCodec, SizeLimit: l.segmentBytes, CreateTime: time.Now(),
	}
	l.nextID++
	segments = append(segments, listed{SegmentInfo: info})
	if err := l.commit(segments); err != nil {
		return err
	}
	w, err := l.files.Create(info)
	if err != nil {
		return fmt.Errorf("create a segment: %w", err)
	}
	segments[len(segments)-1] = listed{info, w, w}
	l.publish(segments)
	return nil
}

// commit makes a list durable.
func (l *Log) commit(segments []listed) error {
	state := types.PersistentState{NextSegmentID: l.nextID}
	for _, s := range segments {
		state.Segments = append(state.Segments, s.SegmentInfo)
	}
	if err := l.meta.CommitState(state); err != nil {
		return fmt.Errorf("write the list of segments: %w", err)
	}
	return nil
}

// publish shows a committed list to the readers, and removes the segments that have left it.
func (l *Log) publish(segments []listed) {
	old := l.segments
	l.reading.Lock()
	l.segments = segments
	l.reading.Unlock()
	for _, s := range old {
		if at := l.find(s.BaseIndex); at < 0 || segments[at].ID != s.ID {
			_ = s.reader.Close() // its contents no longer matter
			l.remove(s.SegmentInfo)
		}
	}
}

// remove deletes an unlisted file. A failure only wastes space until the next Open.
func (l *Log) remove(s types.SegmentInfo) {
	if err := l.files.Delete(s.BaseIndex, s.ID); err != nil {
		l.logger.Error("failed to delete old segment", "file", segment.FileName(s), "error", err)
	}
}
