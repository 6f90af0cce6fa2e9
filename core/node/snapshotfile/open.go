package snapshotfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/core/ops/snapshotformat"
	"github.com/quorate/quorate/core/parse"
)

// maxFileBytes is the largest file that is read. A million partitions take less than a tenth of it.
const maxFileBytes = 1 << 30

var errTooLarge = errors.New("it is larger than 1 GiB, the limit for a file of metadata")

// source is a file that is decoded while it is read, so that a wrong one is refused at its first bytes.
type source struct {
	*bufio.Reader
	io.Closer
}

// open opens a file, or standard input. The file may be a pipe.
func open(file string) (source, error) {
	f, err := parse.Open(file)
	if err != nil {
		return source{}, err
	}
	in := source{bufio.NewReader(&limitedReader{from: f, left: maxFileBytes}), f}
	if _, err := in.Peek(1); err != nil && !errors.Is(err, io.EOF) { // such as a directory
		return source{}, errors.Join(err, f.Close())
	}
	// The decoders have the better message for a file that is not metadata at all.
	if info, err := f.Stat(); err == nil && info.Size() > maxFileBytes && beginsWith(in.Reader, commonMagic) {
		return source{}, errors.Join(fmt.Errorf("%s: %w", file, errTooLarge), f.Close())
	}
	return in, nil
}

// commonMagic is how both an export and an archive begin.
const commonMagic = "QUO"

func isArchive(in *bufio.Reader) bool { return beginsWith(in, snapshotformat.Magic) }

func beginsWith(in *bufio.Reader, magic string) bool {
	first, _ := in.Peek(len(magic)) // the decoder reports a file that is too short
	return bytes.Equal(first, []byte(magic))
}

// limitedReader enforces the limit on a pipe, whose size is not known in advance.
type limitedReader struct {
	from io.Reader
	left int64
}

func (r *limitedReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	r.left -= int64(n)
	if r.left < 0 {
		return 0, errTooLarge
	}
	return n, err
}
