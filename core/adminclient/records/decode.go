package records

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/quorate/quorate/protocol/record"
)

const (
	// MaxBatchBytes is the most that a batch may decompress to.
	MaxBatchBytes = 32 << 20
	// usualBatchBytes is the most that a batch may decompress to without waiting for its turn.
	usualBatchBytes = 2 << 20
)

// Record is a record whose bytes are valid only during the call that it is passed to. A nil slice is Kafka's null.
type Record struct {
	Partition  int32
	Offset     int64
	Timestamp  int64 // milliseconds since 1970; negative if there is none
	Key, Value []byte
	Headers    Headers
	Kind       Kind
	ProducerID int64 // negative if there is none
	Codec      record.Codec
	Decoded    Decoded

	listing Listing
}

// Headers are decoded on demand: a header takes two bytes in a batch, but forty in a slice.
type Headers struct {
	Count   int
	encoded []byte
}

// All yields the name and the value of each header.
func (h Headers) All() iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		in := kbin.Reader{Src: h.encoded}
		for range h.Count {
			if name, value := in.VarintBytes(), in.VarintBytes(); !in.Ok() || !yield(name, value) {
				return
			}
		}
	}
}

// Decoder bounds the memory of all reads that share it: only one of them at a time holds a large batch.
type Decoder struct{ large chan struct{} }

// NewDecoder returns a Decoder.
func NewDecoder() *Decoder { return &Decoder{large: make(chan struct{}, 1)} }

// each calls visit for the records of a batch, and returns errEnough if it returns false. size is the number of bytes
// that were decompressed.
func (d *Decoder) each(ctx context.Context, b record.Batch, visit func(*Record) bool) (size int, err error) {
	if !b.CheckCRC() {
		return len(b), record.ErrMalformed
	}
	payload := b.Payload()
	if b.Codec() != record.None {
		payload, err = record.Decompress(b.Codec(), b.Payload(), record.DecompressLimits{MaxBytes: usualBatchBytes})
	}
	if errors.Is(err, record.ErrTooLarge) {
		select {
		case d.large <- struct{}{}:
			defer func() { <-d.large }()
		case <-time.After(patience): // a slow download has the turn
			return usualBatchBytes, &LimitError{"one large batch at a time on this node"}
		case <-ctx.Done():
			return usualBatchBytes, context.Cause(ctx)
		}
		payload, err = record.Decompress(b.Codec(), b.Payload(), record.DecompressLimits{MaxBytes: MaxBatchBytes})
	}
	if err != nil {
		return MaxBatchBytes, err
	}
	return record.HeaderSize + len(payload), eachIn(b, payload, visit)
}

func eachIn(b record.Batch, payload []byte, visit func(*Record) bool) error {
	all, rec := kbin.Reader{Src: payload}, Record{ProducerID: b.ProducerID(), Codec: b.Codec()}
	for range b.Count() {
		in := kbin.Reader{Src: all.VarintBytes()}
		in.Int8() // attributes: none are defined
		rec.Timestamp = b.FirstTimestamp() + in.Varlong()
		rec.Offset = b.BaseOffset() + int64(in.Varint())
		rec.Key, rec.Value = in.VarintBytes(), in.VarintBytes()
		rec.Headers.Count = int(in.Varint())
		rec.Headers.encoded = in.Src
		if b.IsLogAppendTime() {
			rec.Timestamp = b.MaxTimestamp()
		}
		if !in.Ok() {
			return record.ErrMalformed
		}
		if !visit(&rec) {
			return errEnough
		}
	}
	return nil
}
