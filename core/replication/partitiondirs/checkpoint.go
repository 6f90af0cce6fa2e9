package partitiondirs

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/inspect"
)

// checkpointFile holds the high watermarks: a line with the version, a line with the number of
// entries, a line "topic partition offset topic-id" per entry, and "crc" with the CRC-32C of the rest.
//
// A value that is too low is harmless. A value that is too high would make a leader serve uncommitted
// records and a follower refuse to truncate them, so a file with a bad checksum is rejected.
const checkpointFile = "replication-offset-checkpoint"

const checkpointVersion = 2

// errCheckpointVersion marks an intact file of a later release.
var errCheckpointVersion = errors.New("a later release has written it")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// HighWatermarks is the content of a checkpoint.
type HighWatermarks map[Key]int64

// Checkpoint is one update of the stored high watermarks, which also record which directories are the broker's own.
type Checkpoint struct {
	dir     *Dir
	covered int // see newPartitions.size
}

// BeginCheckpoint must be called before the caller lists its partitions. Checkpoints must not overlap.
func (d *Dir) BeginCheckpoint() Checkpoint { return Checkpoint{d, d.newPartitions.size()} }

// Write durably stores the high watermarks of all open partitions.
func (c Checkpoint) Write(marks HighWatermarks) error {
	if err := writeCheckpoint(c.dir.cfg.FS, c.dir.cfg.DataDir, marks); err != nil {
		return err
	}
	c.dir.risks.markStale() // copies of the disk are outdated now
	return nil
}

// Finish follows a successful Write, or replaces it if nothing has changed since the last one.
func (c Checkpoint) Finish() error { return c.dir.newPartitions.drop(c.covered) }

// writeCheckpoint replaces the file atomically.
func writeCheckpoint(fsys disk.FS, dir string, marks HighWatermarks) error {
	if err := disk.ReplaceFile(fsys, filepath.Join(dir, checkpointFile), encodeCheckpoint(marks)); err != nil {
		return fmt.Errorf("write high watermarks: %w", err)
	}
	return nil
}

// sortedKeys returns the keys in name order.
func sortedKeys(marks map[Key]int64) []Key {
	keys := slices.AppendSeq(make([]Key, 0, len(marks)), maps.Keys(marks))
	slices.SortFunc(keys, func(a, b Key) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), bytes.Compare(a.TopicID[:], b.TopicID[:]))
	})
	return keys
}

// encodeCheckpoint avoids fmt for the entries, because a busy broker encodes all of them every few seconds.
func encodeCheckpoint(marks map[Key]int64) []byte {
	const usualLineBytes = 64
	b := fmt.Appendf(make([]byte, 0, (len(marks)+1)*usualLineBytes), "%d\n%d\n", checkpointVersion, len(marks))
	for _, k := range sortedKeys(marks) {
		b = append(append(b, k.Topic...), ' ')
		b = append(strconv.AppendInt(b, int64(k.Partition), 10), ' ')
		b = append(strconv.AppendInt(b, marks[k], 10), ' ')
		b = append(hex.AppendEncode(b, k.TopicID[:]), '\n')
	}
	return fmt.Appendf(b, "crc %08x\n", crc32.Checksum(b, castagnoli))
}

// DumpHighWatermarks prints a data directory's high watermarks in the format of package inspect. It
// prints nothing if the file is missing.
func DumpHighWatermarks(w io.Writer, dir string, opts inspect.Options) error {
	marks, err := ReadCheckpoint(disk.OS{}, dir)
	if err == nil && len(marks) == 0 {
		return nil
	}
	return inspect.File(w, filepath.Join(dir, checkpointFile), opts, func(line inspect.Line) error {
		for _, k := range sortedKeys(marks) {
			line("highWatermark", "topic", k.Topic, "partition", k.Partition, "highWatermark", marks[k], "topicId", base64.RawURLEncoding.EncodeToString(k.TopicID[:]))
		}
		return err
	})
}

// ReadCheckpoint returns the high watermarks of the last run, or an empty map.
func ReadCheckpoint(fsys disk.FS, dir string) (HighWatermarks, error) {
	path := filepath.Join(dir, checkpointFile)
	b, err := disk.ReadFile(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return HighWatermarks{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read high watermarks: %w", err)
	}
	marks, err := decodeCheckpoint(b)
	if err != nil {
		return nil, fmt.Errorf("%w %s: %w; move it aside to recover the high watermarks from the other replicas", disk.ErrDamaged, path, err)
	}
	return marks, nil
}

func decodeCheckpoint(b []byte) (map[Key]int64, error) {
	body, summed := withoutChecksum(b)
	lines := bufio.NewScanner(bytes.NewReader(body))
	number := func(what string) (int, error) {
		if !lines.Scan() {
			return 0, cmp.Or(lines.Err(), fmt.Errorf("%s is missing", what))
		}
		n, err := strconv.Atoi(lines.Text())
		if err != nil {
			return 0, fmt.Errorf("%s is not a number: %q", what, lines.Text())
		}
		return n, nil
	}
	version, err := number("version")
	if err != nil {
		return nil, err
	}
	switch {
	case !summed:
		return nil, errors.New("its checksum is missing or does not match")
	case version != checkpointVersion:
		return nil, fmt.Errorf("its version is %d instead of %d: %w", version, checkpointVersion, errCheckpointVersion)
	}
	count, err := number("number of entries")
	if err != nil {
		return nil, err
	}
	marks := map[Key]int64{}
	for lines.Scan() {
		key, mark, err := decodeEntry(lines.Text())
		if err != nil {
			return nil, err
		}
		marks[key] = mark
	}
	if len(marks) != count {
		return nil, cmp.Or(lines.Err(), fmt.Errorf("%d entries instead of %d", len(marks), count))
	}
	return marks, lines.Err()
}

// withoutChecksum strips the last line if it is a valid checksum.
func withoutChecksum(b []byte) (body []byte, ok bool) {
	at := bytes.LastIndex(bytes.TrimSuffix(b, []byte("\n")), []byte("\n")) + 1
	if !bytes.Equal(b[at:], fmt.Appendf(nil, "crc %08x\n", crc32.Checksum(b[:at], castagnoli))) {
		return b, false
	}
	return b[:at], true
}

func decodeEntry(line string) (Key, int64, error) {
	fields := strings.Fields(line)
	if len(fields) != 4 {
		return Key{}, 0, fmt.Errorf("not a topic, a partition, an offset and a topic id: %q", line)
	}
	id, err := hex.DecodeString(fields[3])
	if err != nil || len(id) != len(metadata.UUID{}) {
		return Key{}, 0, fmt.Errorf("not a topic id: %q", line)
	}
	partition, perr := strconv.ParseInt(fields[1], 10, 32)
	mark, oerr := strconv.ParseInt(fields[2], 10, 64)
	if err := errors.Join(perr, oerr); err != nil {
		return Key{}, 0, fmt.Errorf("not a topic, a partition and an offset: %q", line)
	}
	return Key{fields[0], int32(partition), metadata.UUID(id)}, mark, nil
}
