package raftwal

import (
	"errors"
	"fmt"
	"log/slog"
	"sort"
	"sync"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"
)

// Log is a raft.LogStore without gaps, and a raft.StableStore. It is safe for concurrent use. Every write is durable when
// it returns, and reads do not wait for its sync. After Close, its methods return types.ErrClosed.
type Log struct {
	meta         types.MetaStore
	files        types.SegmentFiler
	segmentBytes uint32
	logger       *slog.Logger

	// writing is held throughout an append or a deletion.
	writing sync.Mutex
	nextID  uint64
	failed  error // of a write, after which the disk may differ from segments

	// stable is shared by the users of the stable keys, so that Close can wait for them.
	stable sync.RWMutex

	// reading is shared while a segment is read, which keeps its file open.
	reading  sync.RWMutex
	segments []listed // in order, ending with the tail; replaced under writing and reading

	closed bool // set under all three locks
}

// listed is an open segment and its place in the log.
type listed struct {
	types.SegmentInfo
	reader types.SegmentReader
	writer types.SegmentWriter // nil once it is sealed
}

// end returns the index that follows the segment's entries.
func (s listed) end() uint64 {
	if s.writer == nil {
		return s.MaxIndex + 1
	}
	return max(s.BaseIndex, s.writer.LastIndex()+1)
}

func (l *Log) tail() listed { return l.segments[len(l.segments)-1] }

// extent returns the first index and the one after the last. They are equal if the log is empty.
func (l *Log) extent() (first, end uint64) { return l.segments[0].MinIndex, l.tail().end() }

// find returns the position of the segment that holds an index within the extent.
func (l *Log) find(index uint64) int {
	return sort.Search(len(l.segments), func(i int) bool { return l.segments[i].BaseIndex > index }) - 1
}

// bounds returns zeros if the log is empty.
func (l *Log) bounds() (first, last uint64, err error) {
	l.reading.RLock()
	defer l.reading.RUnlock()
	if l.closed {
		return 0, 0, types.ErrClosed
	}
	first, end := l.extent()
	if first == end {
		return 0, 0, nil
	}
	return first, end - 1, nil
}

// FirstIndex implements raft.LogStore.
func (l *Log) FirstIndex() (uint64, error) {
	first, _, err := l.bounds()
	return first, err
}

// LastIndex implements raft.LogStore.
func (l *Log) LastIndex() (uint64, error) {
	_, last, err := l.bounds()
	return last, err
}

// GetLog implements raft.LogStore.
func (l *Log) GetLog(index uint64, e *raft.Log) error {
	l.reading.RLock()
	defer l.reading.RUnlock()
	if l.closed {
		return types.ErrClosed
	}
	if first, end := l.extent(); index < first || index >= end {
		return raft.ErrLogNotFound
	}
	buffer, err := l.segments[l.find(index)].reader.GetLog(index)
	if err != nil {
		return err
	}
	if err := errors.Join(decodeEntry(buffer.Bs, e), buffer.Close()); err != nil {
		return err
	}
	if e.Index != index {
		return fmt.Errorf("%w: entry %d is stored in place of %d", types.ErrCorrupt, e.Index, index)
	}
	return nil
}

// Close waits for the calls in progress, and closes the files.
func (l *Log) Close() error {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.stable.Lock()
	defer l.stable.Unlock()
	l.reading.Lock()
	defer l.reading.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	err := l.meta.Close()
	for _, s := range l.segments {
		err = errors.Join(err, s.reader.Close())
	}
	return err
}
