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
//	content: length of format (2), format, what the host wrote, SHA-256 of the content before it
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

// openFile opens a snapshot file for reading its content from the start.
func openFile(path string) (f *os.File, m raft.SnapshotMeta, err error) {
	if f, err = os.Open(path); err != nil {
		return nil, m, err
	}
	m, err = readMeta(f)
	if err != nil {
		return nil, m, errors.Join(fmt.Errorf("%w: %s: %w", consensus.ErrSnapshotInvalid, filepath.Base(path), err), f.Close())
	}
	m.ID = filepath.Base(path)
	return f, m, nil
}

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
		Version: fm.Version, Index: fm.Index, Term: fm.Term,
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

// readContent returns a reader for the host's bytes. The file must come from openFile.
func readContent(f *os.File) (format string, r *snapshot.Reader, err error) {
	var size [2]byte
	if _, err := io.ReadFull(f, size[:]); err != nil {
		return "", nil, err
	}
	name := make([]byte, binary.LittleEndian.Uint16(size[:]))
	if len(name) > maxFormatBytes {
		return "", nil, errors.New("the format name is too long")
	}
	if _, err := io.ReadFull(f, name); err != nil {
		return "", nil, err
	}
	r, err = snapshot.Unseal(f, append(size[:], name...))
	return string(name), r, err
}

// verifyFile reads a whole snapshot file and checks it.
func verifyFile(path string) (raft.SnapshotMeta, error) {
	f, m, err := openFile(path)
	if err != nil {
		return m, err
	}
	_, c, err := readContent(f)
	if err == nil {
		_, err = io.Copy(io.Discard, c)
	}
	return m, errors.Join(err, f.Close())
}
