package hashicorpraft

import (
	"errors"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// ownedLog adds the locking that raft-wal v0.4.0 lacks, and closes the metadata store, which
// raft-wal's Close leaves open and locked. It embeds nothing, so no method bypasses the locks.
type ownedLog struct {
	log  wal
	meta io.Closer

	// inUse is held exclusively by Close, which races with calls in progress. The host's reads and
	// compactions and a leader's metrics goroutine can outlast the library's shutdown.
	inUse sync.RWMutex
	// segments is held exclusively by DeleteRange, which closes files that a reader may be about
	// to use. The failed read would count as a broken disk and end the process.
	segments sync.RWMutex
}

// Close closes the log and the metadata store.
func (l *ownedLog) Close() error {
	l.inUse.Lock()
	defer l.inUse.Unlock()
	return errors.Join(l.log.Close(), l.meta.Close())
}

// FirstIndex implements raft.LogStore.
func (l *ownedLog) FirstIndex() (uint64, error) {
	l.inUse.RLock()
	defer l.inUse.RUnlock()
	return l.log.FirstIndex()
}

// LastIndex implements raft.LogStore.
func (l *ownedLog) LastIndex() (uint64, error) {
	l.inUse.RLock()
	defer l.inUse.RUnlock()
	return l.log.LastIndex()
}

// GetLog implements raft.LogStore.
func (l *ownedLog) GetLog(index uint64, log *raft.Log) error {
	l.inUse.RLock()
	defer l.inUse.RUnlock()
	l.segments.RLock()
	defer l.segments.RUnlock()
	return l.log.GetLog(index, log)
}

// StoreLog implements raft.LogStore.
func (l *ownedLog) StoreLog(log *raft.Log) error {
	l.inUse.RLock()
	defer l.inUse.RUnlock()
	return l.log.StoreLog(log)
}

// StoreLogs implements raft.LogStore.
func (l *ownedLog) StoreLogs(logs []*raft.Log) error {
	l.inUse.RLock()
	defer l.inUse.RUnlock()
	return l.log.StoreLogs(logs)
}

// DeleteRange implements raft.LogStore.
func (l *ownedLog) DeleteRange(from, to uint64) error {
	l.inUse.RLock()
	defer l.inUse.RUnlock()
	l.segments.Lock()
	defer l.segments.Unlock()
	return l.log.DeleteRange(from, to)
}

// Get implements raft.StableStore.
func (l *ownedLog) Get(key []byte) ([]byte, error) {
	l.inUse.RLock()
	defer l.inUse.RUnlock()
	return l.log.Get(key)
}

// GetUint64 implements raft.StableStore.
func (l *ownedLog) GetUint64(key []byte) (uint64, error) {
	l.inUse.RLock()
	defer l.inUse.RUnlock()
	return l.log.GetUint64(key)
}

// Set implements raft.StableStore.
func (l *ownedLog) Set(key, value []byte) error {
	l.inUse.RLock()
	defer l.inUse.RUnlock()
	return l.log.Set(key, value)
}

// SetUint64 implements raft.StableStore.
func (l *ownedLog) SetUint64(key []byte, value uint64) error {
	l.inUse.RLock()
	defer l.inUse.RUnlock()
	return l.log.SetUint64(key, value)
}
