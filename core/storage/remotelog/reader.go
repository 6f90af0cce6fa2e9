package remotelog

import (
	"context"
	"fmt"
	"iter"
	"math"
	"sync"

	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/protocol/record"
)

const (
	// blocksAhead is how many blocks are downloaded before a sequential reader needs them.
	blocksAhead = 4
	// decodedCost is about how much larger a trailer is in memory.
	decodedCost = 3
)

// Reader serves all of a broker's reads of chunks from a bounded amount of memory. Its methods never wait for the
// store: they start the download that they need next, and return ErrPending.
type Reader struct {
	store objectstore.Store
	// A read needs a trailer to find its block, so blocks must not evict trailers.
	trailers *cache[*Trailer]
	blocks   *cache[[]byte]
	quests   *quests
}

// NewReader returns a reader that downloads at most that many blocks, and as many trailers, at a time.
func NewReader(store objectstore.Store, cacheBytes int64, downloads int) *Reader {
	return &Reader{
		store: store, trailers: newCache[*Trailer](cacheBytes/4, downloads), blocks: newCache[[]byte](cacheBytes-cacheBytes/4, downloads),
		quests: &quests{limit: questsPerDownload * downloads, open: map[Waiter]*quest{}},
	}
}

// Run downloads until ctx ends.
func (r *Reader) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { r.trailers.run(ctx) })
	r.blocks.run(ctx)
	wg.Wait()
}

// Query selects batches like the arguments of log.Log.Read.
type Query struct {
	From, UpTo int64
	MaxBytes   int
	MinOne     bool
	// MaxOffsets, unless it is 0, leaves out the batches that begin that far after the first record.
	MaxOffsets int64
	// SkipEmpty starts at the next record for a consumer, in chunks that have gaps; see log.Log.NextRecord.
	SkipEmpty bool
}

// Excerpt is the result of a Query.
type Excerpt struct {
	Batches []byte // shared, and empty if the first batch does not fit
	End     int64  // the offset after them
	Aborted []producer.AbortedTransaction
	Release func() // must be called once, when Batches is no longer needed
}

// Read returns batches of one block, or nil if the chain has none that the query selects.
func (r *Reader) Read(chain Chain, q Query, w Waiter) (_ *Excerpt, err error) {
	c := r.call(chain, w)
	defer c.finish(&err)
	upTo := q.UpTo
	for e, err := range c.Walk(c.load, func(e Entry) bool { return e.End > q.From && e.Base < upTo }) {
		if err != nil {
			return nil, err
		}
		t, err := c.load(e.Ref)
		if err != nil {
			return nil, err
		}
		q.UpTo = min(upTo, e.End) // a chunk that stands in for a lost one may have more
		for i := t.blockAt(q.From); i < len(t.Blocks) && (i == 0 || t.Blocks[i-1].End < q.UpTo); i++ {
			if q.SkipEmpty && t.Gaps && !t.Blocks[i].Records {
				continue
			}
			x, err := c.readBlock(t, i, q)
			if x != nil && x.End == t.Blocks[i].End {
				r.readAhead(chain, x.End, upTo)
			}
			if x != nil || err != nil {
				return x, err
			}
		}
	}
	return nil, nil
}

func (c *call) readBlock(t *Trailer, i int, q Query) (*Excerpt, error) {
	it, err := c.getBlock(t, i)
	if err != nil {
		return nil, err
	}
	rest := it.value
	for len(rest) > 0 && q.passes(record.Batch(rest), t.Gaps) {
		rest = rest[record.Batch(rest).Size():]
	}
	if len(rest) == 0 || record.Batch(rest).BaseOffset() >= q.UpTo {
		c.blocks.release(it, false) // the same query will pass through it again
		return nil, nil
	}
	from := max(q.From, record.Batch(rest).BaseOffset())
	size, end := q.take(rest, from)
	spent := size == len(rest)
	return &Excerpt{rest[:size], end, t.abortedIn(from, end), func() { c.blocks.release(it, spent) }}, nil
}

// readAhead starts to download what follows an offset. It crosses chunks, because those of a quiet partition have one block.
func (r *Reader) readAhead(c Chain, from, upTo int64) {
	peek, left := r.prefetcher(c.Folder), blocksAhead
	for e, err := range c.Walk(peek, func(e Entry) bool { return left > 0 && e.End > from && e.Base < upTo }) {
		if err != nil {
			return
		}
		t, err := peek(e.Ref)
		if err != nil {
			left--
			continue
		}
		for i := t.blockAt(from); i < len(t.Blocks) && left > 0; i, left = i+1, left-1 {
			_, _ = r.blocks.prefetch(r.block(t, i)) // the read that needs it gets the result
		}
	}
}

// passes reports whether the result starts after the first of some batches.
func (q Query) passes(b record.Batch, gaps bool) bool {
	switch {
	case b.LastOffset() < q.From:
		return true
	case !q.SkipEmpty || !gaps:
		return false
	case b.Count() == 0 || b.IsControl():
		return true
	case b.BaseOffset() >= q.From || b.Count() > b.LastOffsetDelta():
		return false
	}
	_, found := firstSince(b[:b.Size()], q.From, math.MinInt64)
	return !found
}

// take returns how many bytes of batches belong to the result, and the offset after them.
func (q Query) take(batches []byte, from int64) (size int, end int64) {
	if q.MaxOffsets > 0 {
		q.UpTo = min(q.UpTo, from+q.MaxOffsets)
	}
	for end = from; size < len(batches); {
		b := record.Batch(batches[size:])
		if b.BaseOffset() >= q.UpTo || size+b.Size() > q.MaxBytes && (size > 0 || !q.MinOne) {
			break
		}
		size, end = size+b.Size(), b.LastOffset()+1
	}
	return size, end
}

// chunks is like Chain.Walk, but yields trailers.
func (c Chain) chunks(load Loader, enter func(Entry) bool) iter.Seq2[*Trailer, error] {
	return func(yield func(*Trailer, error) bool) {
		for e, err := range c.Walk(load, enter) {
			var t *Trailer
			if err == nil {
				t, err = load(e.Ref)
			}
			if !yield(t, err) || err != nil {
				return
			}
		}
	}
}

// prefetcher returns a Loader for a caller that does not wait for its downloads.
func (r *Reader) prefetcher(folder string) Loader {
	return func(ref Ref) (*Trailer, error) { return r.trailers.prefetch(r.trailer(folder, ref)) }
}

func (r *Reader) trailer(folder string, ref Ref) download[*Trailer] {
	return download[*Trailer]{place{folder, ref.Name, ref.DataBytes}, decodedCost * ref.TrailerBytes, func(ctx context.Context) (*Trailer, error) {
		return Load(ctx, r.store, folder, ref)
	}}
}

// block returns the download of a block. Its value consists of whole batches.
func (r *Reader) block(t *Trailer, i int) download[[]byte] {
	b := t.Blocks[i]
	return download[[]byte]{place{t.Folder, t.Name, b.At}, b.Size, func(ctx context.Context) ([]byte, error) {
		data, err := b.read(object(ctx, r.store, t.Folder+t.Name))
		for rest := data; err == nil && len(rest) > 0; {
			if _, rest, err = record.Next(rest); err != nil {
				err = fmt.Errorf("%w: %w", ErrDamaged, err)
			}
		}
		if err != nil {
			return nil, naming(t.Folder+t.Name, err)
		}
		return data, nil
	}}
}
