package remotelog

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/protocol/record"
)

// Download returns the chunk's first batches among the offsets [from, upTo), or nothing if it has none. It takes one
// request, for as many blocks as fit in maxBytes, and at least one. next is the offset at which to continue.
func (t *Trailer) Download(ctx context.Context, store objectstore.Store, from, upTo, maxBytes int64) (batches []byte, next int64, err error) {
	blocks := t.Blocks[t.blockAt(from):]
	if len(blocks) == 0 || from >= upTo {
		return nil, upTo, nil
	}
	n, size := 1, blocks[0].Size
	for ; n < len(blocks) && blocks[n-1].End < upTo && size+blocks[n].Size <= maxBytes; n++ {
		size += blocks[n].Size
	}
	batches, err = readRange(object(ctx, store, t.Folder+t.Name), blocks[0].At, size)
	for i := 0; i < n && err == nil; i++ {
		err = blocks[i].check(batches[blocks[i].At-blocks[0].At:][:blocks[i].Size])
	}
	if err != nil {
		return nil, 0, naming(t.Folder+t.Name, err)
	}
	first, end := 0, 0
	for b, err := range record.Split(batches) {
		if err != nil {
			return nil, 0, naming(t.Folder+t.Name, fmt.Errorf("%w: %w", ErrDamaged, err))
		}
		if b.LastOffset() < from {
			first += len(b)
		}
		if b.BaseOffset() < upTo {
			end += len(b)
		}
	}
	if first > end {
		return nil, 0, naming(t.Folder+t.Name, fmt.Errorf("%w: the offsets of a batch are out of range", ErrDamaged))
	}
	return batches[first:end], blocks[n-1].End, nil
}
