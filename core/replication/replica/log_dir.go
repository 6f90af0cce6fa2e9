package replica

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/protocol"
)

// LogDir is the directory that holds the logs of this broker's replicas.
type LogDir struct {
	Path          string // absolute
	Total, Usable uint64 // file system space in bytes
	Logs          []LogSize
}

// LogSize is the disk usage of one replica.
type LogSize struct {
	Topic     string
	Partition int32
	Bytes     int64
	Lag       int64 // committed records that the replica lacks, as far as it knows
}

// LogDir describes the directory. The logs are sorted by topic and
// partition. The error is KAFKA_STORAGE_ERROR if the disk has failed.
func (m *Manager) LogDir() (LogDir, error) {
	dir := LogDir{Path: m.LogDirPath()}
	total, usable, err := m.DiskSpace(dir.Path)
	if err != nil {
		return dir, protocol.Errorf(protocol.KafkaStorageError, "size of the file system of %s: %v", dir.Path, err)
	}
	if m.disk.failed() {
		return dir, protocol.Errorf(protocol.KafkaStorageError, "the disk of %s has failed", dir.Path)
	}
	dir.Total, dir.Usable = total, usable
	for key, p := range trie.All(m.partitions.current()) {
		dir.Logs = append(dir.Logs, LogSize{p.topic, key.partition, p.log.Size(), max(0, p.highWatermark.Load()-p.log.End())})
	}
	slices.SortFunc(dir.Logs, func(a, b LogSize) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return dir, nil
}

// LogDirPath returns the absolute path of the directory.
func (m *Manager) LogDirPath() string {
	path, err := filepath.Abs(m.cfg.DataDir)
	if err != nil {
		return m.cfg.DataDir // the working directory is gone
	}
	return path
}

// DiskEpoch returns the counter by which the controller recognizes an older copy of this disk. It is 0 until the
// first image has been applied.
func (m *Manager) DiskEpoch() uint64 { return m.risks.DiskEpoch() }

// RaiseDiskEpoch outdates every copy of the disk that was taken so far. Call it before the last heartbeat.
func (m *Manager) RaiseDiskEpoch() {
	if err := m.risks.Save(); err != nil {
		m.disk.fail(err)
	}
}
