package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
)

// arrivalsFile has the format of checkpointFile, with partition epochs in place of offsets.
const arrivalsFile = "moved-here"

// arrivals remembers in which partition epoch each replica was moved to this broker. If the metadata goes back to
// before that, the tombstone of an earlier move away must not delete the replica.
type arrivals struct {
	fs      disk.FS
	path    string
	epochs  map[checkpointKey]int64
	damaged bool // the file of the last run could not be decoded
	unsaved bool
}

func readArrivals(fsys disk.FS, dataDir string) (*arrivals, error) {
	a := &arrivals{fs: fsys, path: filepath.Join(dataDir, arrivalsFile), epochs: map[checkpointKey]int64{}}
	b, err := disk.ReadFile(fsys, a.path)
	if errors.Is(err, fs.ErrNotExist) {
		return a, nil
	}
	if disk.IsUnreadable(err) {
		b = nil // which does not decode
	} else if err != nil {
		return nil, fmt.Errorf("read when partitions were moved here: %w", err)
	}
	if epochs, err := decodeCheckpoint(b); err == nil {
		a.epochs = epochs
	} else {
		a.damaged, a.unsaved = true, true
	}
	return a, nil
}

// since returns departure.since for a replica of the last run.
func (a *arrivals) since(key checkpointKey) int32 {
	if a.damaged {
		return math.MaxInt32
	}
	return int32(a.epochs[key])
}

// observe notes an assignment. The epoch goes back with a restored metadata log, whose moves count too.
func (a *arrivals) observe(key checkpointKey, self int32, as assignment) {
	if epoch := as.part.PartitionEpoch; a.damaged || slices.Contains(as.part.Adding, self) || int64(epoch) < a.epochs[key] {
		a.set(key, epoch)
	}
}

func (a *arrivals) set(key checkpointKey, epoch int32) {
	if a.epochs[key] != int64(epoch) {
		a.epochs[key], a.unsaved = int64(epoch), true
	}
}

// save makes the changes durable. Call it before the replicas fetch.
func (a *arrivals) save() error {
	if !a.unsaved {
		return nil
	}
	if err := disk.ReplaceFile(a.fs, a.path, encodeCheckpoint(a.epochs)); err != nil {
		return fmt.Errorf("record that partitions are being moved here: %w", err)
	}
	a.damaged, a.unsaved = false, false
	return nil
}
