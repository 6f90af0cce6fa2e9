package partitiondirs

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"

	"github.com/quorate/quorate/core/storage/disk"
)

// newPartitionsFile holds entries of checkpointFile.
const newPartitionsFile = "new-partitions"

// newPartitions lists the partitions that the broker has opened since its last checkpoint, so that it knows them as its
// own after a crash. The file is never synced: a partition that it lacks is merely left where it is.
type newPartitions struct {
	fs   disk.FS
	path string

	mu    sync.Mutex // orders the writes to the file
	lines []byte     // its content
}

// read returns those of the last run, without the lines that a power cut has torn.
func (n *newPartitions) read() (keys []Key, err error) {
	b, err := disk.ReadFile(n.fs, n.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the list of new partitions: %w", err)
	}
	for line := range strings.Lines(string(b)) {
		if key, _, err := decodeEntry(line); err == nil {
			keys = append(keys, key)
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lines = b
	return keys, nil
}

// add lists partitions that have been published, except those among the marks of the last run.
func (n *newPartitions) add(opened []OpenLog, marks HighWatermarks) error {
	keys := map[Key]int64{}
	for _, l := range opened {
		if _, known := marks[l.Key]; !known {
			keys[l.Key] = 0
		}
	}
	if len(keys) == 0 {
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	at := len(n.lines)
	for _, k := range sortedKeys(keys) {
		n.lines = fmt.Appendf(n.lines, "%s %d 0 %s\n", k.Topic, k.Partition, k.TopicID)
	}
	f, err := n.fs.OpenFile(n.path, os.O_RDWR|os.O_CREATE)
	if err == nil {
		_, err = f.WriteAt(n.lines[at:], int64(at))
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return fmt.Errorf("list new partitions: %w", err)
	}
	return nil
}

// size returns the argument of drop for a checkpoint that has yet to read the partitions.
func (n *newPartitions) size() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.lines)
}

// drop forgets the partitions that a checkpoint has covered.
func (n *newPartitions) drop(size int) error {
	if size == 0 {
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lines = bytes.Clone(n.lines[size:])
	if err := disk.WriteFile(n.fs, n.path, n.lines, false); err != nil {
		return fmt.Errorf("shorten the list of new partitions: %w", err)
	}
	return nil
}
