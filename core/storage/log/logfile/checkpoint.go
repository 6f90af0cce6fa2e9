package logfile

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/core/storage/disk"
)

// Checkpoint is the content of log-checkpoint.
type Checkpoint struct {
	// Start is the first readable offset. Segments below it may be missing.
	Start int64
	// RecoveryPoint is the base offset of a segment. Everything before it is durable, so damage there
	// cannot be a torn write.
	RecoveryPoint int64
	// Gaps is set if this log, or one it was copied from, was compacted. Otherwise a missing offset
	// counts as damage.
	Gaps bool
	// Clean is the offset up to which the log is compacted: no key occurs twice below it. It is 0
	// unless Gaps is set.
	Clean int64
}

// Version is the format version of log-checkpoint and clean-shutdown.
const Version = 1

// withChecksum frames text with a version line and a CRC-32C line.
func withChecksum(text string) []byte {
	b := fmt.Appendf(nil, "%d\n%s", Version, text)
	return fmt.Appendf(b, "crc %08x\n", checksum(b))
}

// versionOf returns the version of a file written by withChecksum. ok is false unless the checksum
// matches. Future versions keep this framing.
func versionOf(b []byte) (version int, ok bool) {
	const last = len("crc 00000000\n")
	body := len(b) - last
	if body < 0 || string(b[body:]) != fmt.Sprintf("crc %08x\n", checksum(b[:body])) {
		return 0, false
	}
	_, err := fmt.Sscanf(string(b), "%d\n", &version)
	return version, err == nil
}

// Encode returns the file content.
func (c Checkpoint) Encode() []byte {
	text := fmt.Sprintf("start %d\nrecovery-point %d\n", c.Start, c.RecoveryPoint)
	if c.Gaps {
		text += fmt.Sprintf("clean %d\n", c.Clean)
	}
	return withChecksum(text)
}

// ReadCheckpoint reads log-checkpoint. A missing file yields the zero Checkpoint.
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
	if err != nil || !bytes.Equal(b, c.Encode()) || c.Start < 0 || c.RecoveryPoint < 0 || c.Clean < 0 {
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

// CleanMarker describes a log at the time it was closed. Recovery trusts it only if the log still
// matches, so a marker restored by a power cut is harmless.
type CleanMarker struct {
	End        int64 // offset
	ActiveBase int64 // offset
	ActiveSize int64 // bytes
}

// Encode returns the file content.
func (m CleanMarker) Encode() []byte {
	return withChecksum(fmt.Sprintf("end %d\nactive %d %d\n", m.End, m.ActiveBase, m.ActiveSize))
}

// ReadCleanMarker reads clean-shutdown. ok is false if the file is missing or unreadable.
func ReadCleanMarker(fsys disk.FS, dir string) (m CleanMarker, ok bool) {
	b, err := disk.ReadFile(fsys, filepath.Join(dir, CleanFile))
	if err != nil {
		return m, false
	}
	var version int
	_, err = fmt.Sscanf(string(b), "%d\nend %d\nactive %d %d\n", &version, &m.End, &m.ActiveBase, &m.ActiveSize)
	return m, err == nil && bytes.Equal(b, m.Encode())
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }
