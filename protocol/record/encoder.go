package record

import (
	"encoding/binary"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// plainEncoder leaves bytes as they are.
type plainEncoder struct{ io.Writer }

// Close implements io.Closer.
func (plainEncoder) Close() error { return nil }

func (plainEncoder) release() {}

// encoderPools has a pool for each level.
type encoderPools struct{ levels sync.Map }

func (p *encoderPools) of(level int) *sync.Pool {
	pool, _ := p.levels.LoadOrStore(level, new(sync.Pool))
	return pool.(*sync.Pool) //nolint:errcheck // the map holds nothing else
}

type gzipEncoder struct {
	*gzip.Writer
	pool *sync.Pool
}

var gzipEncoders encoderPools

func openGzipEncoder(level int, out io.Writer) (encoder, error) {
	pool := gzipEncoders.of(level)
	w, ok := pool.Get().(*gzip.Writer)
	if !ok {
		var err error
		if w, err = gzip.NewWriterLevel(nil, level); err != nil {
			return nil, fmt.Errorf("compression.gzip.level: %w", err)
		}
	}
	w.Reset(out)
	return gzipEncoder{w, pool}, nil
}

func (e gzipEncoder) release() {
	e.Reset(nil)
	e.pool.Put(e.Writer)
}

type lz4Encoder struct{ *lz4.Writer }

// lz4DefaultLevel is the level at which Kafka uses the fast compressor.
const lz4DefaultLevel = 9

func openLZ4Encoder(level int, out io.Writer) (encoder, error) {
	speed := lz4.Fast
	if level != lz4DefaultLevel { // the library has 9 levels, Java's 17
		speed = lz4.Level1 << (min(max(level, 1), 9) - 1)
	}
	w := lz4Writers.Get().(*lz4.Writer) //nolint:errcheck // the pool holds nothing else
	w.Reset(out)
	// As in Compress.
	if err := w.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false), lz4.CompressionLevelOption(speed)); err != nil {
		return nil, fmt.Errorf("compression.lz4.level: %w", err)
	}
	return lz4Encoder{w}, nil
}

func (e lz4Encoder) release() {
	e.Reset(nil)
	if e.Apply(lz4.CompressionLevelOption(lz4.Fast)) == nil {
		lz4Writers.Put(e.Writer)
	}
}

type zstdStream struct {
	*zstd.Encoder
	pool *sync.Pool
}

var zstdStreams encoderPools

// zstdStreamWindow is what Java's level 3 uses, in bytes.
const zstdStreamWindow = 2 << 20

func openZstdEncoder(level int, out io.Writer) (encoder, error) {
	speed := zstd.EncoderLevelFromZstd(level)
	pool := zstdStreams.of(int(speed))
	w, ok := pool.Get().(*zstd.Encoder)
	if !ok {
		var err error
		w, err = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(speed), zstd.WithWindowSize(zstdStreamWindow))
		if err != nil {
			return nil, fmt.Errorf("compression.zstd.level: %w", err)
		}
	}
	w.Reset(out)
	return zstdStream{w, pool}, nil
}

func (e zstdStream) release() {
	e.Reset(nil)
	e.pool.Put(e.Encoder)
}

// snappyEncoder writes xerial framing.
type snappyEncoder struct {
	out   io.Writer
	begun bool
	block []byte
	mem   []byte
}

// Write implements io.Writer.
func (e *snappyEncoder) Write(p []byte) (int, error) {
	n := len(p)
	for len(p) > 0 {
		m := min(len(p), xerialBlock-len(e.block))
		e.block = append(e.block, p[:m]...)
		p = p[m:]
		if len(e.block) == xerialBlock {
			if err := e.flush(); err != nil {
				return 0, err
			}
		}
	}
	return n, nil
}

func (e *snappyEncoder) flush() error {
	e.mem = e.mem[:0]
	if !e.begun {
		e.mem, e.begun = appendXerialHeader(e.mem), true
	}
	e.mem = appendXerialBlock(e.mem, e.block)
	e.block = e.block[:0]
	_, err := e.out.Write(e.mem)
	return err
}

// Close implements io.Closer.
func (e *snappyEncoder) Close() error {
	if e.begun && len(e.block) == 0 {
		return nil
	}
	return e.flush()
}

func (e *snappyEncoder) release() {}

func appendXerialHeader(dst []byte) []byte {
	dst = append(dst, xerialMagic...)
	dst = binary.BigEndian.AppendUint32(dst, 1)  // version
	return binary.BigEndian.AppendUint32(dst, 1) // minimum compatible version
}

func appendXerialBlock(dst, block []byte) []byte {
	at := len(dst)
	dst = append(dst, make([]byte, 4+snappy.MaxEncodedLen(len(block)))...)
	encoded := snappy.Encode(dst[at+4:], block)
	binary.BigEndian.PutUint32(dst[at:], uint32(len(encoded)))
	return dst[:at+4+len(encoded)]
}
