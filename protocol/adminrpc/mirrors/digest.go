package mirrors

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Cursor is an offset in a mirrored partition.
type Cursor struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// Page describes the committed records from a Cursor up to Next. It is empty if the cursor is not between Start and Stable.
type Page struct {
	Start   int64    `json:"start"`
	Stable  int64    `json:"stable"` // the last stable offset
	Next    int64    `json:"next"`
	Digests []Digest `json:"digests"`
}

// Digest stands for a record in a comparison.
type Digest struct {
	Offset    int64  `json:"o"`
	Key       uint64 `json:"k"` // a hash; 0 if there is no key
	Record    uint64 `json:"r"` // a hash of timestamp, key, value and headers
	Tombstone bool   `json:"t,omitempty"`
}

// maxDigests keeps a page of tiny records at a few megabytes.
const maxDigests = 100_000

// PageOf digests the answer to a read_committed fetch from offset. It reads the batches with a client library, so that a
// fault in the mirror's own reading cannot hide itself.
func PageOf(fetched *kmsg.FetchResponseTopicPartition, offset int64) (Page, error) {
	opts := kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: kgo.ReadCommitted(), Partition: fetched.Partition}
	read, next := kgo.ProcessFetchPartition(opts, fetched, kgo.DefaultDecompressor(), nil)
	if read.Err != nil {
		return Page{}, fmt.Errorf("read from offset %d: %w", offset, read.Err)
	}
	if len(read.Records) > maxDigests {
		read.Records, next = read.Records[:maxDigests], read.Records[maxDigests].Offset
	}
	page := Page{Start: fetched.LogStartOffset, Stable: fetched.LastStableOffset, Next: next, Digests: make([]Digest, len(read.Records))}
	var buf []byte
	for i, r := range read.Records {
		buf = binary.AppendVarint(buf[:0], r.Timestamp.UnixMilli())
		buf = appendField(appendField(buf, r.Key), r.Value)
		for _, h := range r.Headers {
			buf = appendField(appendField(buf, []byte(h.Key)), h.Value)
		}
		page.Digests[i] = Digest{Offset: r.Offset, Key: hash(r.Key), Record: hash(buf), Tombstone: r.Value == nil}
	}
	return page, nil
}

// appendField keeps null apart from empty.
func appendField(dst, field []byte) []byte {
	if field == nil {
		return binary.AppendVarint(dst, -1)
	}
	return append(binary.AppendVarint(dst, int64(len(field))), field...)
}

func hash(b []byte) uint64 {
	if b == nil {
		return 0
	}
	sum := sha256.Sum256(b)
	return cmp.Or(binary.BigEndian.Uint64(sum[:]), 1)
}
