package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/protocol"
)

// Recompression specifies how the records of a batch are to be stored.
type Recompression struct {
	Codec Codec
	// Level is Kafka's compression.gzip.level, lz4.level or zstd.level. Other codecs have none.
	Level int
	// MaxBatchBytes bounds the new batch, header included. 0 means no limit.
	MaxBatchBytes int
	// Limits bounds the decompressed batch, which is never entirely in memory.
	Limits DecompressLimits
	// Reserve waits for memory for the new batch, and returns a function that releases it. It may be
	// called again after that. If nil, memory is not accounted for.
	Reserve func() (release func())
}

// Recompress returns b with its records compressed according to r, and a function to call when the result is no longer
// used. Apart from the codec, the records and the header are unchanged. The batch must have passed
// CheckRecords.
//
// Errors are *protocol.Error: MESSAGE_TOO_LARGE if the new batch is above MaxBatchBytes, and
// those of CheckRecords.
func (b Batch) Recompress(r Recompression) (out Batch, release func(), err error) {
	release = func() {}
	write := func(w *window) error {
		give := func() {}
		if r.Reserve != nil {
			give = r.Reserve()
		}
		if out, err = b.recompress(w, r); err != nil {
			give()
			return err
		}
		release = give
		return nil
	}
	limits := decoderLimits{DecompressLimits: r.Limits}
	if b.Codec() == None { // an encoder uses enough memory to need a lane slot too
		_, err = b.readWith(limits, quickTurn(0), write)
	} else {
		err = b.read(limits, write)
	}
	if err != nil {
		return nil, release, unreadable(err)
	}
	return out, release, nil
}

func (b Batch) recompress(w *window, r Recompression) (Batch, error) {
	out := limitedBuffer{limit: r.MaxBatchBytes}
	if _, err := out.Write(b[:HeaderSize]); err != nil {
		return nil, err
	}
	e, err := openEncoder(r.Codec, r.Level, &out)
	if err != nil {
		return nil, err
	}
	defer e.release()
	for w.more() {
		if _, err := e.Write(w.buf); err != nil {
			return nil, err
		}
		w.skip(int64(len(w.buf)))
	}
	if err := errors.Join(w.err, e.Close()); err != nil {
		return nil, err
	}
	n := Batch(out.b)
	binary.BigEndian.PutUint32(n[lengthAt:], uint32(len(n)-LogOverhead))
	binary.BigEndian.PutUint16(n[attributesAt:], uint16(b.Attributes()&^codecMask)|uint16(r.Codec))
	n.sign()
	return n, nil
}

// limitedBuffer is a buffer with a size limit.
type limitedBuffer struct {
	b     []byte
	limit int // 0: none
}

// Write implements io.Writer.
func (l *limitedBuffer) Write(p []byte) (int, error) {
	if l.limit > 0 && len(l.b)+len(p) > l.limit {
		return 0, protocol.Errorf(protocol.MessageTooLarge,
			"record batch is larger than max.message.bytes, %d, in the topic's compression.type", l.limit)
	}
	l.b = append(l.b, p...)
	return len(p), nil
}

// encoder compresses what is written to it. Its memory is pooled: release it.
type encoder interface {
	io.WriteCloser
	release()
}

func openEncoder(codec Codec, level int, out io.Writer) (encoder, error) {
	switch codec {
	case None:
		return plainEncoder{out}, nil
	case Gzip:
		return openGzipEncoder(level, out)
	case Snappy:
		return &snappyEncoder{out: out}, nil
	case LZ4:
		return openLZ4Encoder(level, out)
	case Zstd:
		return openZstdEncoder(level, out)
	}
	return nil, fmt.Errorf("no such codec: %s", codec)
}
