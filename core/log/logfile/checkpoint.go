package logfile

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/core/wal/disk"
)

// checkpoint is what a log remembers besides its records.
type Checkpoint struct {
	// start is the first offset that is readable; segments below it may be gone.
	Start int64
	// recoveryPoint is the base of a segment: everything before it is on stable
	// storage and complete, so damage there was not left by a crash.
	RecoveryPoint int64
	// gaps says that offsets may be missing between batches: the log was compacted,
	// here or where it was copied from. Else every batch begins where the one before
	// it ends, and what does not is damaged.
	Gaps bool
	// clean is the offset before which a compaction has seen every record: no key has
	// two there. 0 without gaps.
	Clean int64
}

// checkpointVersion is the first line of the files that this package invented.
// Version 0 had no checksum at the end, and is still read.
const Version = 1

// withChecksum is a small file: the version, text, and if the version has one the
// CRC-32C of both.
func withChecksum(version int, text string) []byte {
	b := fmt.Appendf(nil, "%d\n%s", version, text)
	if version == 0 {
		return b
	}
	return fmt.Appendf(b, "crc %08x\n", checksum(b))
}

// versionOf returns the version of a file of withChecksum. In every version above 0 it is the
// first line, and the last one is the checksum; ok is false if that does not match.
func versionOf(b []byte) (version int, ok bool) {
	const last = len("crc 00000000\n")
	body := len(b) - last
	if body < 0 || string(b[body:]) != fmt.Sprintf("crc %08x\n", checksum(b[:body])) {
		return 0, false
	}
	_, err := fmt.Sscanf(string(b), "%d\n", &version)
	return version, err == nil
}

// readsAs tells if b is what encode makes of a version that can be read.
func readsAs(b []byte, encode func(version int) []byte) bool {
	for version := range Version + 1 {
		if bytes.Equal(b, encode(version)) {
			return true
		}
	}
	return false
}

func (c Checkpoint) Encode(version int) []byte {
	text := fmt.Sprintf("start %d\nrecovery-point %d\n", c.Start, c.RecoveryPoint)
	if c.Gaps {
		text += fmt.Sprintf("clean %d\n", c.Clean)
	}
	return withChecksum(version, text)
}

// readCheckpoint reads log-checkpoint; without one everything begins at 0.
func ReadCheckpoint(fsys disk.FS, dir string) (c Checkpoint, err error) {
	name := filepath.Join(dir, CheckpointFile)
	b, err := disk.ReadFile(fsys, name)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err != nil {
		return c, err
	}
	if version, ok := versionOf(b); ok && version > Version {
		return c, &disk.VersionError{File: name, Version: version, Newest: Version}
	}
	var version int
	_, err = fmt.Sscanf(string(b), "%d\nstart %d\nrecovery-point %d\n", &version, &c.Start, &c.RecoveryPoint)
	if err == nil {
		c.Gaps, c.Clean, err = decodeClean(b)
	}
	if err != nil || !readsAs(b, c.Encode) || c.Start < 0 || c.RecoveryPoint < 0 || c.Clean < 0 {
		return c, &CorruptError{File: name, Reason: "it is not a checkpoint of this version, or its checksum does not match"}
	}
	return c, nil
}

// decodeClean reads the line of a checkpoint that only a log with gaps has.
func decodeClean(b []byte) (gaps bool, clean int64, err error) {
	lines := strings.Split(string(b), "\n")
	if len(lines) < 4 || !strings.HasPrefix(lines[3], "clean ") {
		return false, 0, nil
	}
	_, err = fmt.Sscanf(lines[3], "clean %d", &clean)
	return true, clean, err
}

// cleanMarker says how a log looked when it was closed. Open believes it only if
// the log still looks so: a marker whose removal a power cut undid does no harm.
type CleanMarker struct {
	End        int64 // offset
	ActiveBase int64 // offset
	ActiveSize int64 // bytes
}

func (m CleanMarker) Encode(version int) []byte {
	return withChecksum(version, fmt.Sprintf("end %d\nactive %d %d\n", m.End, m.ActiveBase, m.ActiveSize))
}

// readCleanMarker reads clean-shutdown; ok is false if there is none that can be read.
func ReadCleanMarker(fsys disk.FS, dir string) (m CleanMarker, ok bool) {
	b, err := disk.ReadFile(fsys, filepath.Join(dir, CleanFile))
	if err != nil {
		return m, false
	}
	var version int
	_, err = fmt.Sscanf(string(b), "%d\nend %d\nactive %d %d\n", &version, &m.End, &m.ActiveBase, &m.ActiveSize)
	return m, err == nil && readsAs(b, m.Encode)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }
