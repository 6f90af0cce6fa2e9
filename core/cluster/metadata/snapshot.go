package metadata

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"iter"
	"reflect"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/logchecksum"
)

// SnapshotFormat is the format's name in consensus.SnapshotMeta.
const SnapshotFormat = "quorate.metadata.v1"

// A snapshot is
//
//	magic (8) | index (8) | term (8) | gate term (8) | gate sequence (8)
//	{ length (4) | encoded records } …
//	0 (4)
//
// in big endian, with no trailing data. The magic's last byte is the version. An image with a checksum has version 2,
// which adds lineage (8) | checksum (8) to the header, and ends with the CRC-32C of all that precedes it.
const (
	snapshotMagic      = "QUOMETA\x01"
	checkedMagic       = "QUOMETA\x02"
	snapshotHeader     = len(snapshotMagic) + 4*8
	snapshotChunkBytes = 256 << 10 // the writer's target; MaxBatchBytes limits the reader
)

// WriteSnapshot writes the image. It holds one chunk in memory at a time.
func (i *Image) WriteSnapshot(w io.Writer) error {
	fields := []uint64{i.Index, i.Term, i.Gate.Term, i.Gate.Sequence}
	if i.Lineage == 0 {
		return i.writeSnapshot(w, snapshotMagic, fields)
	}
	crc := newSnapshotCRC()
	if err := i.writeSnapshot(io.MultiWriter(w, crc), checkedMagic, append(fields, uint64(i.Lineage), uint64(i.Checksum))); err != nil {
		return err
	}
	if _, err := w.Write(binary.LittleEndian.AppendUint32(nil, crc.Sum32())); err != nil {
		return fmt.Errorf("write snapshot end: %w", err)
	}
	return nil
}

func newSnapshotCRC() hash.Hash32 { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) }

// crcResidue is the CRC-32C of any bytes that end with their own, in little endian. A reader can therefore check a
// snapshot whose chunks it cannot parse.
const crcResidue = 0x48674bc7

// wrongSnapshot is the error for a snapshot with a checksum that is not what a broker wrote.
type wrongSnapshot struct {
	logchecksum.Mismatch
	lineage logchecksum.Lineage // as its header says
}

func (e *wrongSnapshot) Error() string { return "read snapshot: " + e.Reason }
func (e *wrongSnapshot) Unwrap() error { return &e.Mismatch }

func (i *Image) writeSnapshot(w io.Writer, magic string, fields []uint64) error {
	header := []byte(magic)
	for _, v := range fields {
		header = binary.BigEndian.AppendUint64(header, v)
	}
	if _, err := w.Write(header); err != nil {
		return fmt.Errorf("write snapshot header: %w", err)
	}
	for chunk := range i.chunks() {
		if err := writeChunk(w, chunk); err != nil {
			return err
		}
	}
	if _, err := w.Write(make([]byte, 4)); err != nil {
		return fmt.Errorf("write snapshot end: %w", err)
	}
	return nil
}

// chunks yields the image's records in runs of about snapshotChunkBytes. A run is valid
// until the next is yielded.
func (i *Image) chunks() iter.Seq[[]Record] {
	return func(yield func([]Record) bool) {
		var chunk []Record
		size := 0
		for _, rec := range i.Records() {
			n := EncodedSize(rec)
			if size+n > snapshotChunkBytes && len(chunk) > 0 {
				if !yield(chunk) {
					return
				}
				chunk, size = chunk[:0], 0
			}
			chunk, size = append(chunk, rec), size+n
		}
		if len(chunk) > 0 {
			yield(chunk)
		}
	}
}

// SameRecords reports whether two images hold the same metadata, regardless of log position and
// switches of the backend.
func (i *Image) SameRecords(other *Image) bool {
	a, b := i.content(), other.content()
	return len(a) == len(b) && reflect.DeepEqual(a, b)
}

func writeChunk(w io.Writer, records []Record) error {
	data, err := EncodeRecords(records)
	if err != nil {
		return err
	}
	if _, err := w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(data))), data...)); err != nil {
		return fmt.Errorf("write snapshot chunk: %w", err)
	}
	return nil
}

// ReadSnapshotHeader returns an image that has a snapshot's log position and checksum, and nothing else.
func ReadSnapshotHeader(in io.Reader) (*Image, error) {
	header := make([]byte, snapshotHeader)
	if _, err := io.ReadFull(in, header); err != nil {
		return nil, fmt.Errorf("read snapshot header: %w", err)
	}
	const last = len(snapshotMagic) - 1
	if version := header[last]; string(header[:last]) == snapshotMagic[:last] && version > checkedMagic[last] {
		return nil, fmt.Errorf("read snapshot: it has format version %d: %w", version, ErrNewer)
	}
	magic := string(header[:len(snapshotMagic)])
	if magic != snapshotMagic && magic != checkedMagic {
		return nil, fmt.Errorf("read snapshot: it begins with %q, want %q", magic, snapshotMagic)
	}
	field := func(n int) uint64 { return binary.BigEndian.Uint64(header[len(snapshotMagic)+8*n:]) }
	img := NewDelta(Empty()).Image(field(0), field(1), consensus.Gate{Term: field(2), Sequence: field(3)})
	if magic == checkedMagic {
		header = append(header, make([]byte, 2*8)...)
		if _, err := io.ReadFull(in, header[snapshotHeader:]); err != nil {
			return nil, fmt.Errorf("read snapshot header: %w", err)
		}
		if img.Lineage, img.Checksum = logchecksum.Lineage(field(4)), logchecksum.Sum(field(5)); img.Lineage == 0 {
			return nil, errors.New("read snapshot header: it has no lineage")
		}
	}
	return img, nil
}

// ReadSnapshot reads what WriteSnapshot wrote, to the end of r. It never holds
// more than one chunk besides the image.
func ReadSnapshot(r io.Reader) (*Image, error) {
	source := &checkedReader{from: r, crc: newSnapshotCRC()}
	in := bufio.NewReader(source)
	position, err := ReadSnapshotHeader(in)
	if err != nil {
		return nil, err
	}
	img, err := readSnapshotBody(position, in)
	if position.Lineage == 0 {
		return img, err
	}
	if _, err := io.Copy(io.Discard, source); err != nil { // the source knows better what is wrong
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	if source.crc.Sum32() != crcResidue {
		return nil, &wrongSnapshot{logchecksum.Mismatch{Index: position.Index, Reason: logchecksum.WrongSnapshot}, position.Lineage}
	}
	return img, err
}

// checkedReader computes the CRC of what it reads, and repeats its first error.
type checkedReader struct {
	from io.Reader
	crc  hash.Hash32
	err  error
}

func (r *checkedReader) Read(p []byte) (n int, _ error) {
	if r.err == nil {
		n, r.err = r.from.Read(p)
		_, _ = r.crc.Write(p[:n]) // never fails
	}
	return n, r.err
}

func readSnapshotBody(position *Image, in *bufio.Reader) (*Image, error) {
	d := NewDelta(position)
	for {
		records, err := readChunk(in)
		if err != nil {
			return nil, fmt.Errorf("read snapshot: %w", err)
		}
		if records == nil {
			break
		}
		if err := d.ReplayAll(records); err != nil {
			return nil, fmt.Errorf("read snapshot: %w", err)
		}
	}
	if position.Lineage != 0 {
		if _, err := in.Discard(crc32.Size); err != nil {
			return nil, fmt.Errorf("read snapshot: its checksum: %w", err)
		}
	}
	if _, err := in.ReadByte(); !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("read snapshot: expected its end: %w", cmp.Or(err, errTrailing))
	}
	return d.Snapshot(), nil
}

var errTrailing = errors.New("found trailing bytes")

// readChunk returns the next records, or nil at the end mark.
func readChunk(r io.Reader) ([]Record, error) {
	var length [4]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, fmt.Errorf("chunk length: %w", err)
	}
	n := binary.BigEndian.Uint32(length[:])
	if n == 0 {
		return nil, nil
	}
	if n > MaxBatchBytes {
		return nil, fmt.Errorf("chunk of %d bytes, the limit is %d", n, MaxBatchBytes)
	}
	var data bytes.Buffer // grows with the data read, not with the declared length
	if _, err := io.CopyN(&data, r, int64(n)); err != nil {
		return nil, fmt.Errorf("chunk of %d bytes: %w", n, err)
	}
	records, err := DecodeRecords(data.Bytes())
	if err == nil && len(records) == 0 {
		err = errors.New("chunk has no records")
	}
	return records, err
}
