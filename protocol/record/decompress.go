package record

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// DecompressLimits bounds the decompressed size of a batch.
type DecompressLimits struct {
	// MaxBytes is the largest result. The compression ratio is not limited, because harmless
	// repetitive text can reach any ratio.
	MaxBytes int
}

// decoderLimits bounds one pass over a batch.
type decoderLimits struct {
	DecompressLimits
	wide     bool // gives zstd the window that it asks for: see wideLane
	portable bool // refuses what another client's decoder refuses: see errNotPortable
}

// ErrTooLarge is returned when a batch would decompress to more than the limits allow. It wraps
// ErrMalformed.
var ErrTooLarge = fmt.Errorf("%w: decompressed size is above the limit", ErrMalformed)

// DefaultDecompressLimits is 128 MiB.
func DefaultDecompressLimits() DecompressLimits { return DecompressLimits{MaxBytes: 128 << 20} }

// Decompress decompresses src with codec. With None it returns src itself. It allocates as the
// result grows and never trusts a length declared in src; errors wrap ErrMalformed.
func Decompress(codec Codec, src []byte, limits DecompressLimits) ([]byte, error) {
	if codec == None {
		return src, nil
	}
	dst, err := decompress(codec, src, decoderLimits{DecompressLimits: limits})
	if errors.Is(err, errFarMatch) {
		defer enterWideLane()()
		return decompress(codec, src, decoderLimits{DecompressLimits: limits, wide: true})
	}
	return dst, err
}

func decompress(codec Codec, src []byte, limits decoderLimits) ([]byte, error) {
	r, err := openDecoder(codec, src, limits)
	if err != nil {
		return nil, decoderError(codec, err)
	}
	defer r.close()
	dst, err := readLimited(r, limits.MaxBytes)
	if err != nil {
		return nil, decoderError(codec, err)
	}
	return dst, nil
}

// readLimited reads all of r, or fails with ErrTooLarge after limit bytes.
func readLimited(r io.Reader, limit int) ([]byte, error) {
	var dst bytes.Buffer
	n, err := dst.ReadFrom(io.LimitReader(r, int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if n > int64(limit) {
		return nil, ErrTooLarge
	}
	return dst.Bytes(), nil
}
