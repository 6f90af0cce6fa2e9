package partitiondirs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/quarantine"
)

// Stray is a partition of a broker that an image does not assign to that broker. If the broker starts
// with that image, the directory is set aside, or removed if the image records that decision.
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
// broker. It changes nothing, and skips symbolic links and whatever the broker did not have in its last
// run. A missing data directory has no strays.
func Strays(dataDir string, broker int32, img *metadata.Image) ([]Stray, error) {
	entries, err := listPartitions(disk.OS{}, dataDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	marks, err := ReadCheckpoint(disk.OS{}, dataDir)
	if err != nil {
		return nil, err
	}
	var strays []Stray
	for _, e := range entries {
		why := whyStray(img, broker, e.id, e.topic, e.partition)
		if _, own := marks[e.key()]; !own || why == "" || e.aside || e.err != nil || log.IsSymlink(e.dir) {
			continue
		}
		bytes, err := sizeOf(disk.OS{}, e.dir)
		if err != nil {
			return nil, err
		}
		strays = append(strays, Stray{Topic: e.topic, Partition: e.partition, TopicID: e.id, Dir: e.dir, Bytes: bytes, Why: why})
	}
	return strays, nil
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

// listed is an entry of a data directory that is named like a partition.
type listed struct {
	dir       string
	topic     string
	partition int32
	aside     bool // the name is that of a partition that was set aside
	id        metadata.UUID
	err       error // why id could not be read
}

func (l listed) key() Key { return Key{l.topic, l.partition, l.id} }

// listPartitions returns the entries of a data directory that look like partitions, sorted by name. It
// omits directories without a topic id. The name alone does not show that the broker created an entry.
func listPartitions(fsys disk.FS, dataDir string) (out []listed, err error) {
	names, err := fsys.ReadDir(dataDir)
	if err != nil {
		return nil, fmt.Errorf("list data directory: %w", err)
	}
	for _, name := range names {
		former, stray := log.NameBeforeStray(name)
		topic, partition, ok := quarantine.ParsePartition(cmp.Or(former, name))
		if !ok {
			continue
		}
		dir := filepath.Join(dataDir, name)
		if id, ok, err := logfile.ReadTopicID(fsys, dir); ok || err != nil {
			out = append(out, listed{dir: dir, topic: topic, partition: partition, aside: stray, id: id, err: err})
		}
	}
	return out, nil
}

// sizeOf returns the size of a directory's files, for a report. It leaves out those that it cannot open.
func sizeOf(fsys disk.FS, dir string) (bytes int64, err error) {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return 0, err
	}
	for _, name := range names {
		f, err := fsys.OpenFile(filepath.Join(dir, name), os.O_RDONLY)
		if err != nil {
			continue
		}
		size, err := f.Size()
		if err := errors.Join(err, f.Close()); err != nil {
			return bytes, err
		}
		bytes += size
	}
	return bytes, nil
}
