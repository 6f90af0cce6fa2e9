package hashicorpraft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/seglog"
)

// Groups in the segment log. One holds the entries; the other holds the library's stable
// store in its latest mark.
const (
	entriesGroup = 1
	stableGroup  = 2
)

// maxStableBytes limits the stable store, which holds a term and a vote.
const maxStableBytes = 64 << 10

// Settings for the log of a group that carries topics.
const (
	// topicSpares is how many segments are kept for reuse: what a snapshot every 32 MiB releases. Overwriting a
	// file costs much less than allocating its blocks and pages. An idle group never gets any.
	topicSpares = 3
	// topicUnreadBytes lets the cache hold the proposals in flight until the host has read them.
	topicUnreadBytes = 12 << 20
)

// segmentLog implements the library's stores on consensus/sdk/seglog. Every change costs one
// write and one sync; see append.
type segmentLog struct {
	log    *seglog.Log
	bare   bool // commands are stored as bareCommand
	closed atomic.Bool

	mu     sync.Mutex // one writer of stable at a time
	stable map[string][]byte
}

var _ wal = (*segmentLog)(nil)

func openSegmentLog(dir string, o Options) (wal, error) {
	cfg := seglog.DefaultConfig()
	cfg.SegmentBytes = o.LogSegmentBytes
	if o.forTopics {
		cfg.RandomSequence = true
		cfg.Spares, cfg.RecycleOnly, cfg.UnconsumedBytes = topicSpares, true, topicUnreadBytes
	}
	l, err := seglog.Open(dir, cfg, seglog.OS(), o.logger().With("component", "seglog"))
	if err != nil {
		return nil, err
	}
	info, _ := l.Info(stableGroup)
	stable, err := decodeStable(info.Mark.Data)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return &segmentLog{log: l, bare: o.forTopics, stable: stable}, nil
}

// extent returns the first and the last index, both 0 if there is no entry.
func (s *segmentLog) extent() (first, last uint64) {
	info, _ := s.log.Info(entriesGroup)
	if info.First > info.Last {
		return 0, 0
	}
	return info.First, info.Last
}

// FirstIndex implements raft.LogStore.
func (s *segmentLog) FirstIndex() (uint64, error) {
	first, _ := s.extent()
	return first, nil
}

// LastIndex implements raft.LogStore.
func (s *segmentLog) LastIndex() (uint64, error) {
	_, last := s.extent()
	return last, nil
}

// GetLog implements raft.LogStore. The data is shared with the segment log.
func (s *segmentLog) GetLog(index uint64, l *raft.Log) error {
	entries, err := s.read(index, index+1, math.MaxInt64)
	if err != nil {
		return err
	}
	return decodeLog(entries[0], l)
}

var _ outliner = (*segmentLog)(nil)

// Outline implements outliner.
func (s *segmentLog) Outline(index uint64, l *raft.Log) error {
	stat, err := s.log.Stat(entriesGroup, index)
	if err = s.readError(err); err != nil {
		return err
	}
	switch stat.Type {
	case bareCommand:
		*l = outline(index, stat.Term, stat.Bytes)
	case uint8(raft.LogCommand):
		*l = outline(index, stat.Term, max(stat.Bytes-plainPrefix, 0))
	default:
		return s.GetLog(index, l)
	}
	return nil
}

var _ ranged = (*segmentLog)(nil)

// GetLogs implements ranged.
func (s *segmentLog) GetLogs(from, last uint64, maxBytes int) ([]raft.Log, error) {
	_, end := s.extent()
	entries, err := s.read(from, min(last, max(from, end))+1, int64(maxBytes))
	if err != nil {
		return nil, err
	}
	logs := make([]raft.Log, len(entries))
	for i, e := range entries {
		if err := decodeLog(e, &logs[i]); err != nil {
			return nil, err
		}
	}
	return logs, nil
}

// Consumed implements ranged.
func (s *segmentLog) Consumed(index uint64) { s.log.Consumed(entriesGroup, index) }

func (s *segmentLog) read(from, to uint64, maxBytes int64) ([]seglog.Entry, error) {
	entries, err := s.log.Entries(entriesGroup, from, to, maxBytes)
	return entries, s.readError(err)
}

// readError maps the result of a read to the library's errors.
func (s *segmentLog) readError(err error) error {
	switch {
	case s.closed.Load(): // cached entries would otherwise remain readable
		return fmt.Errorf("%w: the log is closed", consensus.ErrShuttingDown)
	case errors.Is(err, seglog.ErrCompacted), errors.Is(err, seglog.ErrUnavailable):
		return raft.ErrLogNotFound
	}
	return err
}

// StoreLog implements raft.LogStore.
func (s *segmentLog) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore. An empty log may resume at any index, because a
// snapshot covers the gap.
func (s *segmentLog) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	return s.append(s.writeOf(logs))
}

var _ deferrer = (*segmentLog)(nil)

// StoreUnsynced implements deferrer.
func (s *segmentLog) StoreUnsynced(logs []*raft.Log) error {
	return s.log.Append(false, s.writeOf(logs))
}

// Sync implements deferrer.
func (s *segmentLog) Sync() error { return s.append() }

func (s *segmentLog) writeOf(logs []*raft.Log) seglog.Write {
	w := seglog.Write{Group: entriesGroup, Entries: encodeLogs(logs, s.bare)}
	info, _ := s.log.Info(entriesGroup)
	if before := logs[0].Index - 1; info.First > info.Last && before > info.Last {
		w.Mark = &seglog.Mark{Index: before, CompactedIndex: before}
	}
	return w
}

// DeleteRange implements raft.LogStore. The range must include the first or the
// last entry.
func (s *segmentLog) DeleteRange(from, to uint64) error {
	first, last := s.extent()
	w := seglog.Write{Group: entriesGroup}
	switch from = max(from, first); {
	case last == 0 || from > to || from > last:
		return nil
	case to >= last:
		w.Truncate = from
	case from == first:
		term, err := s.log.Term(entriesGroup, to)
		if err != nil {
			return err
		}
		w.Mark = &seglog.Mark{Index: to, CompactedIndex: to, CompactedTerm: term}
	default:
		return fmt.Errorf("delete %d to %d from the middle of %d to %d", from, to, first, last)
	}
	return s.append(w)
}

// append makes w durable, then writes an unsynced record stating that it is. That record
// lets recovery distinguish corruption of w from a torn write; otherwise an acknowledged
// write could be silently truncated.
func (s *segmentLog) append(w ...seglog.Write) error {
	if err := s.log.Append(true, w...); err != nil {
		return err
	}
	return s.log.Append(false, seglog.Write{Group: stableGroup, State: &seglog.State{}})
}

// Set implements raft.StableStore.
func (s *segmentLog) Set(key, value []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	stable := maps.Clone(s.stable)
	stable[string(key)] = slices.Clone(value)
	data := encodeStable(stable)
	if len(data) > maxStableBytes {
		return fmt.Errorf("set %q: the stable store would hold %d bytes, the limit is %d", key, len(data), maxStableBytes)
	}
	if err := s.append(seglog.Write{Group: stableGroup, Mark: &seglog.Mark{Data: data}}); err != nil {
		return err
	}
	s.stable = stable
	return nil
}

// Get implements raft.StableStore. It returns nil for a key that was not set.
func (s *segmentLog) Get(key []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.stable[string(key)]), nil
}

// SetUint64 implements raft.StableStore.
func (s *segmentLog) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 implements raft.StableStore. It returns 0 for a key that was not set.
func (s *segmentLog) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if err != nil || len(value) == 0 {
		return 0, err
	}
	if len(value) != 8 {
		return 0, fmt.Errorf("%w: %q is not a number", consensus.ErrStorageFailed, key)
	}
	return binary.BigEndian.Uint64(value), nil
}

// Close syncs and closes the log.
func (s *segmentLog) Close() error {
	s.closed.Store(true)
	return s.log.Close()
}

// bareCommand is the type of an entry that holds only a command's data, which saves copying it behind a
// prefix. The metadata log has none, because earlier releases must be able to read it.
const bareCommand = 0x80

// plainPrefix is how many bytes encodeLogs adds to an entry without extensions.
const plainPrefix = 8 + 1

// encodeLogs converts logs to segment log entries. The data is prefixed with the leader's
// append time (Unix nanoseconds, 8 bytes, 0 if unset) and the library's extensions with a
// uvarint length. With bare, commands have no prefix and share their data with logs.
func encodeLogs(logs []*raft.Log, bare bool) []seglog.Entry {
	prefixed := func(l *raft.Log) bool { return !bare || l.Type != raft.LogCommand || len(l.Extensions) > 0 }
	size := 0
	for _, l := range logs {
		if prefixed(l) {
			size += 8 + binary.MaxVarintLen32 + len(l.Extensions) + len(l.Data)
		}
	}
	buf, entries := make([]byte, 0, size), make([]seglog.Entry, len(logs))
	for i, l := range logs {
		if !prefixed(l) {
			entries[i] = seglog.Entry{Index: l.Index, Term: l.Term, Type: bareCommand, Data: l.Data}
			continue
		}
		start, appended := len(buf), uint64(0)
		if !l.AppendedAt.IsZero() {
			appended = uint64(l.AppendedAt.UnixNano()) //nolint:forbidigo // a stored date
		}
		buf = binary.BigEndian.AppendUint64(buf, appended)
		buf = binary.AppendUvarint(buf, uint64(len(l.Extensions)))
		buf = append(append(buf, l.Extensions...), l.Data...)
		entries[i] = seglog.Entry{Index: l.Index, Term: l.Term, Type: uint8(l.Type), Data: buf[start:len(buf):len(buf)]}
	}
	return entries
}

func decodeLog(e seglog.Entry, l *raft.Log) error {
	if e.Type == bareCommand {
		*l = raft.Log{Index: e.Index, Term: e.Term, Type: raft.LogCommand, Data: e.Data}
		return nil
	}
	extensions, data, ok := cutField(e.Data[min(8, len(e.Data)):])
	if !ok {
		return fmt.Errorf("%w: entry %d was not written by this backend", consensus.ErrStorageFailed, e.Index)
	}
	*l = raft.Log{Index: e.Index, Term: e.Term, Type: raft.LogType(e.Type)}
	if appended := binary.BigEndian.Uint64(e.Data); appended != 0 {
		l.AppendedAt = time.Unix(0, int64(appended))
	}
	if len(extensions) > 0 {
		l.Extensions = extensions
	}
	if len(data) > 0 {
		l.Data = data
	}
	return nil
}

// encodeStable writes keys and values, each with its length, keys ascending.
func encodeStable(stable map[string][]byte) []byte {
	var b []byte
	for _, key := range slices.Sorted(maps.Keys(stable)) {
		for _, field := range [][]byte{[]byte(key), stable[key]} {
			b = append(binary.AppendUvarint(b, uint64(len(field))), field...)
		}
	}
	return b
}

func decodeStable(b []byte) (map[string][]byte, error) {
	stable := map[string][]byte{}
	for len(b) > 0 {
		key, rest, ok := cutField(b)
		value, rest, whole := cutField(rest)
		if !ok || !whole {
			return nil, fmt.Errorf("%w: the stored term and vote are malformed", consensus.ErrStorageFailed)
		}
		stable[string(key)], b = value, rest
	}
	return stable, nil
}

// cutField splits a length-prefixed field off b.
func cutField(b []byte) (field, rest []byte, ok bool) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return nil, nil, false
	}
	end := n + int(size)
	return b[n:end:end], b[end:len(b):len(b)], true
}
