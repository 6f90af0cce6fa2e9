package hashicorpraft

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/snapshot"
)

// A snapshot file:
//
//	magic (8), length of meta (4, little endian), meta as JSON, crc32c of meta (4)
//	content: length of format (2), format, the host's bytes, SHA-256 of the content before it
//
// The content is sent to followers, which verify it before use.
const snapshotMagic = "quohrs01"

const (
	maxMetaBytes   = 1 << 20
	maxFormatBytes = 256
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type fileMeta struct {
	Version            raft.SnapshotVersion
	Index, Term        uint64
	Configuration      []byte // raft.EncodeConfiguration
	ConfigurationIndex uint64
}

var snapshotNaming = snapshot.Naming{Format: "%020d-%020d.snap", IndexFirst: true}

func (m fileMeta) position() snapshot.Position {
	return snapshot.Position{Term: m.Term, Index: m.Index}
}

func (m fileMeta) encode() ([]byte, error) {
	meta, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	b := binary.LittleEndian.AppendUint32([]byte(snapshotMagic), uint32(len(meta)))
	return binary.LittleEndian.AppendUint32(append(b, meta...), crc32.Checksum(meta, castagnoli)), nil
}

// readMeta reads the header and leaves f at the start of the content.
func readMeta(f *os.File) (m raft.SnapshotMeta, err error) {
	head := make([]byte, len(snapshotMagic)+4)
	if _, err := io.ReadFull(f, head); err != nil {
		return m, err
	}
	const version = len(snapshotMagic) - 2 // offset of the version
	if magic := string(head[:len(snapshotMagic)]); magic[:version] == snapshotMagic[:version] && magic > snapshotMagic {
		return m, fmt.Errorf("%w: it has format version %s: start this node with the newer version of quorate that wrote it", consensus.ErrDataIncompatible, magic[version:])
	}
	size := binary.LittleEndian.Uint32(head[len(snapshotMagic):])
	if string(head[:len(snapshotMagic)]) != snapshotMagic || size > maxMetaBytes {
		return m, errors.New("not a snapshot of this version")
	}
	meta := make([]byte, size+4)
	if _, err := io.ReadFull(f, meta); err != nil {
		return m, err
	}
	if crc32.Checksum(meta[:size], castagnoli) != binary.LittleEndian.Uint32(meta[size:]) {
		return m, errors.New("header checksum mismatch")
	}
	var fm fileMeta
	if err := json.Unmarshal(meta[:size], &fm); err != nil {
		return m, err
	}
	info, err := f.Stat()
	if err != nil {
		return m, err
	}
	return raft.SnapshotMeta{
		ID: filepath.Base(f.Name()), Version: fm.Version, Index: fm.Index, Term: fm.Term,
		Configuration: raft.DecodeConfiguration(fm.Configuration), ConfigurationIndex: fm.ConfigurationIndex,
		Size: info.Size() - int64(len(head)+len(meta)),
	}, nil
}

// writeContent writes the part of a snapshot file that is sent to followers.
func writeContent(ctx context.Context, w io.Writer, format string, r io.Reader) error {
	if len(format) > maxFormatBytes {
		return fmt.Errorf("%w: the format name has %d bytes, the limit is %d", consensus.ErrInvalidArgument, len(format), maxFormatBytes)
	}
	header := append(binary.LittleEndian.AppendUint16(nil, uint16(len(format))), format...)
	_, err := snapshot.Seal(ctx, w, header, r)
	return err
}

// decodeFile reads both headers and returns a reader for the host's bytes.
func decodeFile(f *os.File) (m consensus.SnapshotMeta, r *snapshot.Reader, err error) {
	meta, err := readMeta(f)
	if err != nil {
		return m, nil, err
	}
	var size [2]byte
	if _, err := io.ReadFull(f, size[:]); err != nil {
		return m, nil, err
	}
	format := make([]byte, binary.LittleEndian.Uint16(size[:]))
	if len(format) > maxFormatBytes {
		return m, nil, errors.New("the format name is too long")
	}
	if _, err := io.ReadFull(f, format); err != nil {
		return m, nil, err
	}
	r, err = snapshot.Unseal(f, append(size[:], format...))
	return consensus.SnapshotMeta{Index: meta.Index, Term: meta.Term, Format: string(format)}, r, err
}
