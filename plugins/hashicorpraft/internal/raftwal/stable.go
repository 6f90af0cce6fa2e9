package raftwal

import (
	"encoding/binary"
	"fmt"

	"github.com/hashicorp/raft-wal/types"
)

// Get implements raft.StableStore. It returns nil for an unknown key.
func (l *Log) Get(key []byte) ([]byte, error) {
	l.stable.RLock()
	defer l.stable.RUnlock()
	if l.closed {
		return nil, types.ErrClosed
	}
	return l.meta.GetStable(key)
}

// Set implements raft.StableStore.
func (l *Log) Set(key, value []byte) error {
	l.stable.RLock()
	defer l.stable.RUnlock()
	if l.closed {
		return types.ErrClosed
	}
	return l.meta.SetStable(key, value)
}

// GetUint64 implements raft.StableStore. It returns 0 for an unknown key.
func (l *Log) GetUint64(key []byte) (uint64, error) {
	value, err := l.Get(key)
	switch {
	case err != nil || len(value) == 0:
		return 0, err
	case len(value) != 8:
		return 0, fmt.Errorf("%w: the number %s has %d bytes", types.ErrCorrupt, key, len(value))
	}
	return binary.LittleEndian.Uint64(value), nil
}

// SetUint64 implements raft.StableStore.
func (l *Log) SetUint64(key []byte, value uint64) error {
	return l.Set(key, binary.LittleEndian.AppendUint64(nil, value))
}
