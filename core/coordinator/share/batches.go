package share

import (
	"io"
	"slices"
	"syscall"

	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// batch locates a record batch in a span of the log.
type batch struct {
	first, last int64
	at, size    int
	void        bool // it has nothing to deliver: a marker, an aborted transaction, or what compaction has left
}

// scanBytes is how much is read at a time to find headers. Small batches share a read, and large ones are skipped.
const scanBytes = 4 << 10

// scan returns the batches of a read, until they cover wanted offsets from an offset on. It reads only their headers.
func scan(read replica.ReadResult, from, wanted int64) (batches []batch, err error) {
	var page []byte
	buffer, pageAt, size := make([]byte, scanBytes), 0, read.Records.Size()
	for at := 0; at < size && wanted > 0 && len(batches) < maxSpan; {
		if at+record.HeaderSize > pageAt+len(page) {
			page, pageAt = buffer[:min(len(buffer), size-at)], at
			if _, err := read.Records.ReadAt(page, int64(at)); err != nil {
				return nil, protocol.Errorf(protocol.KafkaStorageError, "read the log at offset %d: %v", from, err)
			}
		}
		header := record.Batch(page[at-pageAt:])
		if len(header) < record.HeaderSize || !fits(header, size-at, from, read.Records.End()) {
			return nil, protocol.Errorf(protocol.KafkaStorageError, "the log is damaged at offset %d", from)
		}
		b := batch{first: header.BaseOffset(), last: header.LastOffset(), at: at, size: lengthBytes + int(header.Length())}
		if b.void = header.IsControl() || header.Count() == 0 || aborted(header, read.Aborted); !b.void {
			wanted -= b.last - max(b.first, from) + 1
		}
		batches, at, from = append(batches, b), at+b.size, b.last+1
	}
	return batches, nil
}

// lengthBytes is the part of a batch that its length does not count.
const lengthBytes = 12

// fits checks a header against the log's index. A damaged offset would otherwise pass for a gap, and archive records.
func fits(header record.Batch, room int, from, end int64) bool {
	size := lengthBytes + int(header.Length())
	return size >= record.HeaderSize && size <= room && header.LastOffsetDelta() >= 0 && header.LastOffset() >= from && header.LastOffset() < end
}

func aborted(header record.Batch, transactions []log.AbortedTransaction) bool {
	return header.IsTransactional() && slices.ContainsFunc(transactions, func(t log.AbortedTransaction) bool {
		return t.ProducerID == header.ProducerID() && t.First <= header.LastOffset() && header.BaseOffset() <= t.Last
	})
}

// excerpt is a part of a span, which the server sends straight from the log. It owns the span.
type excerpt struct {
	span     *log.Span
	at, size int
}

func (e *excerpt) Size() int { return e.size }

func (e *excerpt) ReadAt(p []byte, at int64) (int, error) {
	return io.NewSectionReader(e.span, int64(e.at), int64(e.size)).ReadAt(p, at)
}

func (e *excerpt) Lend(from, to int64, use func(pieces [][]byte)) bool {
	return e.span.Lend(int64(e.at)+from, int64(e.at)+min(to, int64(e.size)), use)
}

func (e *excerpt) File() (file syscall.Conn, at int64, ok bool) {
	file, at, ok = e.span.File()
	return file, at + int64(e.at), ok
}

func (e *excerpt) Release() { e.span.Release() }
