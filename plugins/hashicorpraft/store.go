package hashicorpraft

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/metrics"
	"github.com/quorate/quorate/consensus/sdk/monotonic"
)

// wal is the interface that raft-wal and the segment log share.
type wal interface {
	raft.LogStore
	raft.StableStore
	Close() error
}

// store presents the log, term and vote to the library. It adds two guarantees to the
// underlying wal.
//
// A failed write ends the process (rule S2), whereas the library would continue as a
// follower with the disk in an unknown state. If fatal returns, all later writes fail.
//
// Entries above the newest snapshot survive the library's compaction (rule S5), and the
// term at the snapshot's index stays known after that entry is gone.
type store struct {
	wal    wal
	fatal  func(error)
	syncer *syncer // nil if every append is synced at once

	failed  atomic.Pointer[error]
	writing monotonic.Instant // since when a write has been in progress; zero if none is
	latency metrics.Latency   // duration of synced writes

	mu       sync.Mutex
	snapshot struct{ index, term uint64 }
	writers  int    // writes in progress
	floor    uint64 // entries below it are hidden, even if still on disk
	members  configurations
	marked   bool // memberKey has been written; see wasMember
}

var _ raft.MonotonicLogStore = (*store)(nil)

// write runs f, which changes data on disk and syncs it.
func (s *store) write(what string, f func() error) error {
	began := time.Now()
	err := s.writeUnsynced(what, f)
	now := time.Now()
	s.latency.Record(now, now.Sub(began))
	return err
}

// writeUnsynced is like write, but does not count as a sync.
func (s *store) writeUnsynced(what string, f func() error) error {
	if failed := s.failed.Load(); failed != nil {
		return *failed
	}
	s.countWriters(1)
	err := f()
	s.countWriters(-1)
	if err == nil {
		return nil
	}
	return s.fail(fmt.Errorf("%w: %s: %w", consensus.ErrStorageFailed, what, err))
}

// countWriters maintains writing. Appends, deferred syncs and compactions overlap, and wait for each other.
func (s *store) countWriters(change int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch s.writers += change; {
	case s.writers == 0:
		s.writing.Clear()
	case s.writers == 1 || change < 0:
		s.writing.Store(time.Now())
	}
}

// fail ends the process, unless err only says that the log was closed by a stop.
func (s *store) fail(err error) error {
	if errors.Is(err, types.ErrClosed) || errors.Is(err, consensus.ErrShuttingDown) {
		return fmt.Errorf("%w: %w", consensus.ErrShuttingDown, err)
	}
	s.failed.CompareAndSwap(nil, &err)
	s.fatal(err)
	return err
}

// IsMonotonic tells the library that indexes have no gaps.
func (s *store) IsMonotonic() bool { return true }

// FirstIndex implements raft.LogStore.
func (s *store) FirstIndex() (uint64, error) { return s.wal.FirstIndex() }

// LastIndex implements raft.LogStore.
func (s *store) LastIndex() (uint64, error) { return s.wal.LastIndex() }

// GetLog implements raft.LogStore. It returns a command as an outline. It synthesizes the entry at the
// snapshot's index, whose term the library compares with the leader's. It hides the entries below floor.
func (s *store) GetLog(index uint64, l *raft.Log) error {
	first, err := s.firstReadable()
	switch {
	case err == nil && index < first:
		err = raft.ErrLogNotFound
	case err == nil:
		err = readOutline(s.wal, index, l)
	}
	if err == nil {
		return nil
	}
	if !errors.Is(err, raft.ErrLogNotFound) {
		return s.fail(fmt.Errorf("%w: read entry %d: %w", consensus.ErrStorageFailed, index, err))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if index != s.snapshot.index || index == 0 {
		return err
	}
	*l = raft.Log{Index: index, Term: s.snapshot.term, Type: raft.LogNoop}
	return nil
}

// StoreLog implements raft.LogStore.
func (s *store) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (s *store) StoreLogs(logs []*raft.Log) error {
	if s.syncer.takes(logs) {
		return s.writeUnsynced("append to the log", func() error { return s.syncer.append(logs) })
	}
	if err := s.write("append to the log", func() error { return s.wal.StoreLogs(logs) }); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.members.append(logs)
	return nil
}

// DeleteRange implements raft.LogStore. The library uses it to truncate conflicting
// entries above the snapshot, and to clear the log after installing a snapshot. In the
// second case, entries above the snapshot are kept.
func (s *store) DeleteRange(from, to uint64) error {
	s.mu.Lock()
	at := s.snapshot.index
	s.mu.Unlock()
	if from <= at {
		to = min(to, at)
	}
	if from > to {
		return nil
	}
	if err := s.write("delete from the log", func() error { return s.wal.DeleteRange(from, to) }); err != nil {
		return err
	}
	if from > at {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.members.cut(from)
	}
	return nil
}

// Set implements raft.StableStore.
func (s *store) Set(key, value []byte) error {
	return s.write("write the vote", func() error { return s.wal.Set(key, value) })
}

// SetUint64 implements raft.StableStore.
func (s *store) SetUint64(key []byte, value uint64) error {
	return s.write("write the term", func() error { return s.wal.SetUint64(key, value) })
}

// Get implements raft.StableStore.
func (s *store) Get(key []byte) ([]byte, error) { return s.wal.Get(key) }

// GetUint64 implements raft.StableStore.
func (s *store) GetUint64(key []byte) (uint64, error) { return s.wal.GetUint64(key) }

// install records a leader's durable snapshot and hides the entries it covers, which may
// have diverged. The library then asks to delete the whole log. Entries above the snapshot
// are kept, because the library still expects them and compares them with the leader's.
//
// It returns false if those entries contain a configuration: the library has reverted to
// the snapshot's configuration and will not reread the entry.
func (s *store) install(index, term uint64, members configuration) (ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.snapshot.index, s.snapshot.term = index, term
	s.floor = index + 1
	s.members.start(members, index)
	return len(s.members) == 1
}

// cover records a durable snapshot that the host saved or recovery found. It removes what
// a crash during an installation can leave behind: a log that ends before the snapshot, or
// divergent entries up to it.
func (s *store) cover(index, term uint64, members configuration) error {
	s.mu.Lock()
	s.snapshot.index, s.snapshot.term = index, term
	s.members.start(members, index)
	s.mu.Unlock()
	first, last, err := s.bounds()
	if err != nil || last == 0 {
		return err
	}
	if first > index+1 {
		return fmt.Errorf("%w: the log begins at %d, the newest snapshot is at %d", consensus.ErrStorageFailed, first, index)
	}
	if last < index {
		return s.DeleteRange(first, last)
	}
	if first > index {
		return nil
	}
	var l raft.Log
	if err := s.GetLog(index, &l); err != nil {
		return err
	}
	if l.Term != term {
		return s.DeleteRange(first, index)
	}
	return nil
}

// compact drops the entries up to and including to, but never the last one.
func (s *store) compact(to uint64) error {
	first, last, err := s.bounds()
	if err != nil || last == 0 {
		return err
	}
	return s.DeleteRange(first, min(to, last-1))
}

func (s *store) bounds() (first, last uint64, err error) {
	if first, err = s.wal.FirstIndex(); err != nil {
		return 0, 0, s.fail(fmt.Errorf("%w: %w", consensus.ErrStorageFailed, err))
	}
	if last, err = s.wal.LastIndex(); err != nil {
		return 0, 0, s.fail(fmt.Errorf("%w: %w", consensus.ErrStorageFailed, err))
	}
	return first, last, nil
}

// firstReadable is the lowest index that can be delivered.
func (s *store) firstReadable() (uint64, error) {
	first, last, err := s.bounds()
	if err != nil {
		return 0, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if last == 0 {
		return s.snapshot.index + 1, nil
	}
	return max(first, s.floor), nil
}

// ranged is implemented by a wal that reads many entries at once.
type ranged interface {
	// GetLogs returns entries in [from, last]: at least one, and more up to maxBytes. The
	// data is shared with the log.
	GetLogs(from, last uint64, maxBytes int) ([]raft.Log, error)
	// Consumed reports that the host has read the entries up to index, so they need not stay cached.
	Consumed(index uint64)
}

// logs returns complete entries in [from, last]: at least one, and more up to maxBytes.
func (s *store) logs(from, last uint64, maxBytes int) ([]raft.Log, error) {
	if r, ok := s.wal.(ranged); ok {
		logs, err := r.GetLogs(from, last, maxBytes)
		if err != nil {
			return nil, fmt.Errorf("read entries from %d: %w", from, err)
		}
		return logs, nil
	}
	var logs []raft.Log
	for index := from; index <= last; index++ {
		var l raft.Log
		if err := s.wal.GetLog(index, &l); err != nil {
			if len(logs) > 0 {
				break // the next call returns the error
			}
			return nil, fmt.Errorf("read entry %d: %w", index, err)
		}
		maxBytes -= len(l.Data)
		if len(logs) > 0 && maxBytes < 0 {
			break
		}
		logs = append(logs, l)
	}
	return logs, nil
}

// entries is like logs, for the host.
func (s *store) entries(from, last uint64, maxBytes int) ([]consensus.Entry, error) {
	logs, err := s.logs(from, last, maxBytes)
	if err != nil {
		return nil, err
	}
	entries := make([]consensus.Entry, len(logs))
	for i := range logs {
		entries[i] = hostEntry(&logs[i])
	}
	if r, ok := s.wal.(ranged); ok && len(logs) > 0 {
		r.Consumed(logs[len(logs)-1].Index)
	}
	return entries, nil
}

// hostEntry converts an entry to the host's form.
func hostEntry(l *raft.Log) consensus.Entry {
	e := consensus.Entry{Index: l.Index, Term: l.Term, Internal: l.Type != raft.LogCommand}
	if !e.Internal {
		e.Data = l.Data
	}
	return e
}

// recoverMembers reads the configurations that are in the log.
func (s *store) recoverMembers() error {
	first, last, err := s.bounds()
	if err != nil || last == 0 {
		return err
	}
	for index := max(first, s.snapshotIndex()+1); index <= last; index++ {
		var l raft.Log
		if err := s.GetLog(index, &l); err != nil {
			return err
		}
		s.mu.Lock()
		s.members.append([]*raft.Log{&l})
		s.mu.Unlock()
	}
	return nil
}

// configuration returns the newest configuration in the log, committed or not;
// its index is 0 if there is none.
func (s *store) configuration() configuration { return s.configurationAt(math.MaxUint64) }

// configurationAt returns the configuration in force at index, which is not below the newest snapshot.
func (s *store) configurationAt(index uint64) configuration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.members.at(index)
}

func (s *store) snapshotIndex() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.snapshot.index
}
