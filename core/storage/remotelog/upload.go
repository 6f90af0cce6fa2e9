package remotelog

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/protocol/record"
)

// A Source returns the next block: verified batches, starting with the first one that ends after offset from. It
// returns nothing at the chunk's end. The bytes stay valid until the next call.
type Source func(from int64) ([]byte, error)

// Upload stores a chunk, with one block in memory at a time. The caller fills in t, except
// for what depends on the batches: Upload sets Blocks, MaxTime and the sizes, extends Epochs, and replaces Newest if a
// record has a timestamp. After an error, the object may exist or appear later, so its name must not be used again.
func Upload(ctx context.Context, store objectstore.Store, t *Trailer, source Source) error {
	t.MaxTime = record.NoTimestamp
	return store.Put(ctx, t.Folder+t.Name, &body{trailer: t, source: source, next: t.Base})
}

// body produces the bytes of a chunk.
type body struct {
	trailer *Trailer
	source  Source
	next    int64 // offset
	unread  []byte
	err     error // follows unread
}

func (b *body) Read(p []byte) (int, error) {
	if len(b.unread) == 0 && b.err == nil {
		b.unread, b.err = b.produce()
	}
	if len(b.unread) == 0 {
		return 0, b.err
	}
	n := copy(p, b.unread)
	b.unread = b.unread[n:]
	return n, nil
}

// produce returns the next block, or the trailer with io.EOF.
func (b *body) produce() ([]byte, error) {
	t := b.trailer
	batches, err := b.source(b.next)
	if err == nil && len(batches) > 0 {
		if err = b.index(batches); err == nil {
			return batches, nil
		}
	}
	switch {
	case err != nil:
		return nil, err
	case b.next < t.End && !t.Gaps:
		return nil, fmt.Errorf("the batches end at offset %d instead of %d", b.next, t.End)
	}
	if t.Bytes = t.DataBytes; t.MaxTime >= 0 {
		t.Newest = t.MaxTime
	}
	trailer := t.encode()
	t.TrailerBytes = int64(len(trailer))
	return trailer, io.EOF
}

func (b *body) index(batches []byte) error {
	t := b.trailer
	block := Block{At: t.DataBytes, Size: int64(len(batches)), MaxTime: record.NoTimestamp, CRC: crc32.Checksum(batches, castagnoli)}
	for batch, err := range record.Split(batches) {
		if err != nil {
			return err
		}
		first, last := max(batch.BaseOffset(), t.Base), batch.LastOffset() // the log may start inside a batch
		if first < b.next || first > b.next && !t.Gaps || last < first || last >= t.End {
			return fmt.Errorf("the batch with offsets %d to %d does not continue the chunk at offset %d", batch.BaseOffset(), last, b.next)
		}
		if n, epoch := len(t.Epochs), batch.LeaderEpoch(); epoch >= 0 && (n == 0 || epoch > t.Epochs[n-1].Epoch) {
			if n == 0 { // no other epoch can claim a leading gap
				first = t.Base
			}
			t.Epochs = append(t.Epochs, Epoch{epoch, first})
		}
		if batch.Count() > 0 {
			block.MaxTime, block.Records = max(block.MaxTime, batch.MaxTimestamp()), block.Records || !batch.IsControl()
		}
		b.next = last + 1
	}
	block.End = b.next
	t.Blocks, t.DataBytes, t.MaxTime = append(t.Blocks, block), t.DataBytes+block.Size, max(t.MaxTime, block.MaxTime)
	return nil
}
