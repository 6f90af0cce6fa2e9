package ring

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"github.com/quorate/quorate/core/storage/disk"
)

// checkpointName is the file that says where a replay begins.
const checkpointName = "checkpoint"

// checkpoint is the content of that file.
type checkpoint struct {
	sequence uint64 // sequence number of the first file to replay
	lsn      uint64 // LSN at which that file begins
	durable  uint64 // everything before this LSN was durable when it was written
	state    []byte // opaque state supplied by the caller
}

const (
	checkpointMagic  = "QWCP"
	checkpointHeader = 4 + 4 + 8 + 8 + 8 + 4 // magic, version, sequence, LSN, durable LSN, length of the state
)

func (c checkpoint) encode() []byte {
	b := make([]byte, 0, checkpointHeader+len(c.state)+4)
	b = append(b, checkpointMagic...)
	b = binary.BigEndian.AppendUint32(b, version)
	b = binary.BigEndian.AppendUint64(b, c.sequence)
	b = binary.BigEndian.AppendUint64(b, c.lsn)
	b = binary.BigEndian.AppendUint64(b, c.durable)
	b = binary.BigEndian.AppendUint32(b, uint32(len(c.state)))
	b = append(b, c.state...)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// checkpointVersion returns the version of a checkpoint. Every version starts with the magic and
// version and ends with a CRC; ok is false if they are invalid.
func checkpointVersion(b []byte) (v int, ok bool) {
	body := len(b) - 4
	if body < 8 || string(b[:4]) != checkpointMagic || binary.BigEndian.Uint32(b[body:]) != crc32.Checksum(b[:body], castagnoli) {
		return 0, false
	}
	return int(binary.BigEndian.Uint32(b[4:])), true
}

func decodeCheckpoint(b []byte) (c checkpoint, ok bool) {
	if len(b) < checkpointHeader+4 || string(b[:4]) != checkpointMagic || binary.BigEndian.Uint32(b[4:]) != version {
		return c, false
	}
	body := len(b) - 4
	if binary.BigEndian.Uint32(b[body:]) != crc32.Checksum(b[:body], castagnoli) ||
		uint64(binary.BigEndian.Uint32(b[32:])) != uint64(body-checkpointHeader) {
		return c, false
	}
	c.sequence = binary.BigEndian.Uint64(b[8:])
	c.lsn = binary.BigEndian.Uint64(b[16:])
	c.durable = binary.BigEndian.Uint64(b[24:])
	c.state = b[checkpointHeader:body]
	return c, plausible(c.sequence, c.lsn)
}

// readCheckpoint reads the checkpoint in dir. ok is false if there is none.
func readCheckpoint(fsys disk.FS, dir string) (c checkpoint, ok bool, err error) {
	name := filepath.Join(dir, checkpointName)
	b, err := disk.ReadFile(fsys, name)
	if errors.Is(err, fs.ErrNotExist) {
		return c, false, nil
	}
	if err != nil {
		return c, false, err
	}
	if v, ok := checkpointVersion(b); ok && v != version {
		return c, false, &disk.VersionError{File: name, Version: v, Newest: version}
	}
	if c, ok = decodeCheckpoint(b); !ok {
		return c, false, &DamageError{File: name, Reason: "it is not a valid checkpoint of this version, and cannot be a torn write because it is replaced atomically"}
	}
	return c, true, nil
}
