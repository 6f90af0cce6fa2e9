package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"github.com/quorate/quorate/consensus"
)

const (
	magic     = "QSNAPF01"
	fixedHead = len(magic) + 8 + 8 + 2
	maxFormat = 1 << 10 // bytes
)

var (
	little     = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

func encodeHead(m consensus.SnapshotMeta) ([]byte, error) {
	if len(m.Format) > maxFormat {
		return nil, fmt.Errorf("%w: the format name is too long (%d bytes)", consensus.ErrInvalidArgument, len(m.Format))
	}
	head := []byte(magic)
	head = little.AppendUint64(head, m.Index)
	head = little.AppendUint64(head, m.Term)
	head = little.AppendUint16(head, uint16(len(m.Format)))
	head = append(head, m.Format...)
	return little.AppendUint32(head, crc32.Checksum(head, castagnoli)), nil
}

// readHead returns the decoded header and its raw bytes.
func readHead(r io.Reader) (m consensus.SnapshotMeta, head []byte, err error) {
	head = make([]byte, fixedHead)
	if _, err := io.ReadFull(r, head); err != nil {
		return m, nil, fmt.Errorf("read header: %w", err)
	}
	format := int(little.Uint16(head[fixedHead-2:]))
	if string(head[:len(magic)]) != magic || format > maxFormat {
		return m, nil, errors.New("not a snapshot of this version")
	}
	head = append(head, make([]byte, format+4)...)
	if _, err := io.ReadFull(r, head[fixedHead:]); err != nil {
		return m, nil, fmt.Errorf("read header: %w", err)
	}
	if end := len(head) - 4; crc32.Checksum(head[:end], castagnoli) != little.Uint32(head[end:]) {
		return m, nil, errors.New("header checksum mismatch")
	}
	m.Index = little.Uint64(head[len(magic):])
	m.Term = little.Uint64(head[len(magic)+8:])
	m.Format = string(head[fixedHead : fixedHead+format])
	return m, head, nil
}

// decode is the Layout.Decode of the default layout.
func decode(f *os.File) (consensus.SnapshotMeta, *Reader, error) {
	m, head, err := readHead(f)
	if err != nil {
		return m, nil, err
	}
	r, err := Unseal(f, head)
	return m, r, err
}

func position(m consensus.SnapshotMeta) Position { return Position{Term: m.Term, Index: m.Index} }
