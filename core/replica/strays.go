package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/quorate/quorate/core/log/logfile"
	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/core/wal/disk"
)

// Stray is a partition on a broker's disk that an image does not assign to that broker. If the broker
// starts with that image, the directory is removed, or set aside if another topic has the same name.
type Stray struct {
	Topic     string
	Partition int32
	TopicID   metadata.UUID
	Dir       string
	Bytes     int64  // total size of its files
	Why       string // what the image says instead, as the end of a sentence
}

// String returns the partition's name.
func (s Stray) String() string { return fmt.Sprintf("%s-%d", s.Topic, s.Partition) }

// Strays returns, sorted by name, the partitions in a data directory that img does not assign to
// broker. It changes nothing, and skips symbolic links, deleted directories and directories
// without a topic ID. A missing data directory has no strays.
func Strays(dataDir string, broker int32, img *metadata.Image) ([]Stray, error) {
	given := func(id metadata.UUID, topic string, partition int32) bool {
		return whyStray(img, broker, id, topic, partition) == ""
	}
	strays, err := findStrays(disk.OS{}, dataDir, given)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for i := range strays {
		s := &strays[i]
		s.Why = whyStray(img, broker, s.TopicID, s.Topic, s.Partition)
		var sizeErr error
		s.Bytes, sizeErr = sizeOf(s.Dir)
		err = errors.Join(err, sizeErr)
	}
	return strays, err
}

// whyStray returns "" if img assigns the partition to the broker.
func whyStray(img *metadata.Image, broker int32, id metadata.UUID, topic string, partition int32) string {
	t, ok := img.TopicByID(id)
	switch {
	case !ok:
		if other, again := img.Topic(topic); again {
			return fmt.Sprintf("has another topic %s, with id %s", topic, other.ID)
		}
		return "has no such topic"
	case t.Name != topic:
		return fmt.Sprintf("has that id for topic %s", t.Name)
	}
	p := img.Partition(id, partition)
	switch {
	case p == nil:
		return fmt.Sprintf("has only %d partitions for that topic", len(t.Partitions))
	case !slices.Contains(p.Replicas, broker):
		return fmt.Sprintf("assigns it to brokers %s", strings.Trim(fmt.Sprint(p.Replicas), "[]"))
	}
	return ""
}

// findStrays returns the partitions in a data directory that are not assigned to the broker. A
// recreated topic has a new id, so the old topic's directory is a stray too. Symbolic links and
// directories without a topic id belong to the operator.
func findStrays(fsys disk.FS, dataDir string, given func(id metadata.UUID, topic string, partition int32) bool) (out []Stray, err error) {
	names, err := fsys.ReadDir(dataDir)
	if err != nil {
		return nil, fmt.Errorf("list data directory: %w", err)
	}
	for _, name := range names {
		topic, partition, ok := parsePartitionDir(name)
		dir := filepath.Join(dataDir, name)
		if !ok {
			continue
		}
		raw, ok, err := logfile.ReadTopicID(fsys, dir)
		id := metadata.UUID(raw)
		if err == nil && (!ok || given(id, topic, partition)) {
			continue
		}
		if errors.Is(err, syscall.ENOTDIR) || isSymlink(dir) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read topic id of %s: %w", dir, err)
		}
		out = append(out, Stray{Topic: topic, Partition: partition, TopicID: id, Dir: dir})
	}
	return out, nil
}

// isSymlink bypasses disk.FS, because simulated file systems have no links.
func isSymlink(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode()&fs.ModeSymlink != 0
}

func sizeOf(dir string) (bytes int64, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return 0, err
	}
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return bytes, err
		}
		bytes += info.Size()
	}
	return bytes, nil
}
