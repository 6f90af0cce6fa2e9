package replica

import (
	"context"

	"golang.org/x/sync/semaphore"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol/record"
)

// compression is a topic's compression.type.
type compression struct {
	asProduced bool // batches are stored as they arrive
	codec      record.Codec
	level      int
}

func compressionOf(c metadata.TopicConfig) compression {
	switch name := c.CompressionType(); name {
	case "uncompressed":
		return compression{codec: record.None}
	case "gzip":
		return compression{codec: record.Gzip, level: c.CompressionLevel(name)}
	case "snappy":
		return compression{codec: record.Snappy}
	case "lz4":
		return compression{codec: record.LZ4, level: c.CompressionLevel(name)}
	case "zstd":
		return compression{codec: record.Zstd, level: c.CompressionLevel(name)}
	default:
		return compression{asProduced: true}
	}
}

// recompressMemory limits the memory, in bytes, for batches being converted to their topic's codec.
const recompressMemory = 64 << 20

// recompression is the memory for those batches.
type recompression struct{ free *semaphore.Weighted }

func newRecompression() recompression { return recompression{semaphore.NewWeighted(recompressMemory)} }

// reserve waits for n bytes. A request above the limit waits until no other memory is reserved.
func (r recompression) reserve(n int) (release func()) {
	weight := min(int64(n), recompressMemory)
	_ = r.free.Acquire(context.Background(), weight) // cannot fail: the context never ends
	return func() { r.free.Release(weight) }
}

// stored returns a client's batch, which has passed validate, in the codec of the topic. Call
// release once it is appended. As in Kafka, max.message.bytes bounds the batch both as received and
// as stored, and markers stay as they are.
func (r recompression) stored(batch record.Batch, s *settings, opts AppendOptions) (out record.Batch, release func(), err error) {
	if s.compression.asProduced || opts.Internal || batch.Codec() == s.compression.codec {
		return batch, func() {}, nil
	}
	return batch.Recompress(record.Recompression{
		Codec: s.compression.codec, Level: s.compression.level, MaxBatchBytes: s.maxMessageBytes, Limits: s.decompressLimits(),
		Reserve: func() func() { return r.reserve(s.maxMessageBytes) },
	})
}
