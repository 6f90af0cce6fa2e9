package snapshot

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"

	"github.com/quorate/quorate/consensus"
)

// Digest is the size and checksum of a snapshot's content.
type Digest struct {
	Size   uint64
	SHA256 []byte
}

// Copy copies r to w until EOF or until ctx ends. The caller stores the digest, and
// later passes it to NewReader.
func Copy(ctx context.Context, w io.Writer, r io.Reader) (Digest, error) {
	sum := sha256.New()
	size, err := io.Copy(io.MultiWriter(w, sum), contextReader{ctx, r})
	return Digest{Size: uint64(size), SHA256: sum.Sum(nil)}, err
}

// Seal writes header, the content of r, and the SHA-256 of both. It returns the size of
// the content. Unseal reads it back.
func Seal(ctx context.Context, w io.Writer, header []byte, r io.Reader) (size uint64, err error) {
	d, err := Copy(ctx, w, io.MultiReader(bytes.NewReader(header), r))
	if err != nil {
		return 0, err
	}
	_, err = w.Write(d.SHA256)
	return d.Size - uint64(len(header)), err
}

// Reader reads a snapshot's content. If the content is damaged, Read returns
// consensus.ErrSnapshotInvalid instead of io.EOF.
type Reader struct {
	file    *os.File
	content io.Reader
	want    Digest
	sum     hash.Hash
	read    uint64
}

// NewReader returns a reader for the rest of f, which must match want.
func NewReader(f *os.File, want Digest) *Reader {
	return &Reader{file: f, content: f, want: want, sum: sha256.New()}
}

// Unseal returns a reader for the content that Seal wrote at the end of f. The caller
// has just read header from f. If Unseal fails, the caller closes f.
func Unseal(f *os.File, header []byte) (*Reader, error) {
	start, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	size := info.Size() - start - sha256.Size
	if size < 0 {
		return nil, errors.New("the file is truncated")
	}
	want := Digest{Size: uint64(size), SHA256: make([]byte, sha256.Size)}
	if _, err := f.ReadAt(want.SHA256, start+size); err != nil {
		return nil, err
	}
	r := &Reader{file: f, content: io.LimitReader(f, size), want: want, sum: sha256.New()}
	_, _ = r.sum.Write(header) // a hash never fails
	return r, nil
}

// Size returns the expected size of the content.
func (r *Reader) Size() uint64 { return r.want.Size }

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
	n, err := r.content.Read(p)
	_, _ = r.sum.Write(p[:n]) // a hash never fails
	r.read += uint64(n)
	if errors.Is(err, io.EOF) && (r.read != r.want.Size || !bytes.Equal(r.sum.Sum(nil), r.want.SHA256)) {
		err = fmt.Errorf("read snapshot %s: %w: read %d of %d bytes", r.file.Name(), consensus.ErrSnapshotInvalid, r.read, r.want.Size)
	}
	return n, err
}

// Close closes the file.
func (r *Reader) Close() error { return r.file.Close() }

// contextReader checks ctx before each read.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

func (c contextReader) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.r.Read(p)
}
