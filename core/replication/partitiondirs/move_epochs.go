package partitiondirs

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
)

// moveEpochsFile has the format of checkpointFile, with partition epochs in place of offsets.
const moveEpochsFile = "moved-here"

// moveEpochs remembers in which partition epoch each replica was moved to this broker. If the metadata goes back to
// before that, the tombstone of an earlier move away must not delete the replica.
type moveEpochs struct {
	fs      disk.FS
	path    string
	epochs  map[Key]int64
	damaged bool // the file of the last run could not be decoded
	unsaved bool
}

func readMoveEpochs(fsys disk.FS, dataDir string) (*moveEpochs, error) {
	m := &moveEpochs{fs: fsys, path: filepath.Join(dataDir, moveEpochsFile), epochs: map[Key]int64{}}
	b, err := disk.ReadFile(fsys, m.path)
	if errors.Is(err, fs.ErrNotExist) {
		return m, nil
	}
	if disk.IsUnreadable(err) {
		b = nil // which does not decode
	} else if err != nil {
		return nil, fmt.Errorf("read when partitions were moved here: %w", err)
	}
	if epochs, err := decodeCheckpoint(b); err == nil {
		m.epochs = epochs
	} else {
		m.damaged, m.unsaved = true, true
	}
	return m, nil
}

// since returns unassignedReplica.since for a replica of the last run.
func (m *moveEpochs) since(key Key) int32 {
	if m.damaged {
		return math.MaxInt32
	}
	return int32(m.epochs[key])
}

// observe notes an assignment. The epoch goes back with a restored metadata log, whose moves count too.
func (m *moveEpochs) observe(key Key, self int32, a Assignment) {
	if epoch := a.Partition.PartitionEpoch; m.damaged || slices.Contains(a.Partition.Adding, self) || int64(epoch) < m.epochs[key] {
		m.set(key, epoch)
	}
}

func (m *moveEpochs) set(key Key, epoch int32) {
	if m.epochs[key] != int64(epoch) {
		m.epochs[key], m.unsaved = int64(epoch), true
	}
}

// save makes the changes durable. Call it before the replicas fetch.
func (m *moveEpochs) save() error {
	if !m.unsaved {
		return nil
	}
	if err := disk.ReplaceFile(m.fs, m.path, encodeCheckpoint(m.epochs)); err != nil {
		return fmt.Errorf("record that partitions are being moved here: %w", err)
	}
	m.damaged, m.unsaved = false, false
	return nil
}
