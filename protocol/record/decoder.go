package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/pierrec/lz4/v4"
)

// decoder decompresses a payload. Its memory is pooled: close it.
type decoder interface {
	io.Reader
	close()
}

// openDecoder returns a decoder of src. A block's declared size must be within the limits.
func openDecoder(codec Codec, src []byte, limits decoderLimits) (decoder, error) {
	switch codec {
	case Gzip:
		return openGzip(src, limits.portable)
	case Snappy:
		return openSnappy(src, limits)
	case LZ4:
		return openLZ4(src, limits.portable)
	case Zstd:
		return openZstd(src, limits.wide, limits.portable)
	case None:
	}
	return nil, errors.New("no such codec")
}

// decoderError says which codec failed, and wraps ErrMalformed.
func decoderError(codec Codec, err error) error {
	if !errors.Is(err, ErrMalformed) {
		err = fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return fmt.Errorf("decompress %s: %w", codec, err)
}

type gzipDecoder struct {
	gzip.Reader
	src bytes.Buffer // the library decodes from this type in place, and copies from a bytes.Reader
}

var gzipDecoders = sync.Pool{New: func() any { return new(gzipDecoder) }}

func openGzip(src []byte, portable bool) (decoder, error) {
	d := gzipDecoders.Get().(*gzipDecoder) //nolint:errcheck // the pool holds nothing else
	d.src = *bytes.NewBuffer(src)
	if err := d.Reset(&d.src); err != nil {
		d.close()
		return nil, err
	}
	d.Multistream(!portable) // librdkafka stops after the first member
	return d, nil
}

// Read implements io.Reader.
func (d *gzipDecoder) Read(p []byte) (int, error) {
	n, err := d.Reader.Read(p)
	if errors.Is(err, io.EOF) && d.src.Len() > 0 {
		err = notPortable("bytes follow the first member")
	}
	return n, err
}

func (d *gzipDecoder) close() {
	d.src = bytes.Buffer{}
	gzipDecoders.Put(d)
}

type lz4Decoder struct {
	*lz4.Reader
	src bytes.Reader
	mem []byte // see room
}

var lz4Decoders = sync.Pool{New: func() any { return &lz4Decoder{Reader: lz4.NewReader(nil)} }}

func openLZ4(src []byte, portable bool) (decoder, error) {
	if err := checkLZ4(src, portable); err != nil {
		return nil, err
	}
	d := lz4Decoders.Get().(*lz4Decoder) //nolint:errcheck // the pool holds nothing else
	d.src.Reset(src)
	d.Reset(&d.src)
	return d, nil
}

// room returns the memory to decode a frame to. The library decodes straight into a buffer that can hold the largest
// block, and copies into any other. A frame that is tiny beside its declared blocks is not worth such a buffer.
func (d *lz4Decoder) room(frame, usual []byte) []byte {
	size := windowCarry + lz4BlockSize(frame)
	if len(frame) < size/64 || size < len(usual) {
		return usual
	}
	d.mem = slices.Grow(d.mem[:0], size)
	return d.mem[:size]
}

func (d *lz4Decoder) close() {
	d.src.Reset(nil)
	d.Reset(&d.src)
	lz4Decoders.Put(d)
}

// The parts of an LZ4 frame that checkLZ4 looks at.
const (
	lz4Magic        = 0x184D2204
	lz4Version      = 0x40 // in the top two bits of the flags; checked with lz4Independent
	lz4Independent  = 0x20
	lz4BlockSum     = 0x10
	lz4ContentSize  = 0x08
	lz4ContentSum   = 0x04
	lz4MustBeZero   = 0x03 // a reserved bit, and a dictionary
	lz4Uncompressed = 1 << 31
)

// lz4BlockSize returns the limit that a frame declares for its blocks, which is at most 4 MiB.
func lz4BlockSize(frame []byte) int { return 1 << (8 + 2*(frame[5]>>4&7)) }

var errLZ4Frame = errors.New("not a single LZ4 frame of independent blocks, which the Java consumer requires")

// checkLZ4 checks that src is exactly one frame, of the kind that every client reads. It checks
// the sizes of the blocks and, if portable is set, how they end.
func checkLZ4(src []byte, portable bool) error {
	if len(src) < 7 || binary.LittleEndian.Uint32(src) != lz4Magic {
		return errLZ4Frame
	}
	flags := src[4]
	if flags&(0xc0|lz4Independent|lz4MustBeZero) != lz4Version|lz4Independent {
		return errLZ4Frame
	}
	at := 7
	if flags&lz4ContentSize != 0 {
		at += 8
	}
	for at+4 <= len(src) {
		head := binary.LittleEndian.Uint32(src[at:])
		size := int(head &^ lz4Uncompressed)
		at += 4
		if size == 0 {
			if flags&lz4ContentSum != 0 {
				at += 4
			}
			break
		}
		if portable && head&lz4Uncompressed == 0 && size <= len(src)-at {
			if err := checkLZ4Block(src[at:at+size], lz4BlockSize(src)); err != nil {
				return err
			}
		}
		if flags&lz4BlockSum != 0 {
			size += 4
		}
		at += size
	}
	if at != len(src) {
		return errLZ4Frame
	}
	return nil
}
