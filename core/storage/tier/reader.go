package tier

import (
	"context"
	"fmt"
	"iter"
	"math"
	"sync"

	"github.com/quorate/quorate/core/storage/bucket"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/protocol/record"
)

const (
	// readAhead is how many blocks are downloaded before a sequential reader needs them.
	readAhead = 4
	// decodedCost is about how much larger a trailer is in memory.
	decodedCost = 3
)

// Reader serves all of a broker's reads of chunks from a bounded amount of memory. Its methods never wait for the
// store: they start the download that they need next, and return ErrPending.
type Reader struct {
	store bucket.Store
	// A read needs a trailer to find its block, so blocks must not evict trailers.
	trailers *cache[*Trailer]
	blocks   *cache[[]byte]
}

// NewReader returns a reader that downloads at most that many blocks, and as many trailers, at a time.
func NewReader(store bucket.Store, cacheBytes int64, downloads int) *Reader {
	return &Reader{store, newCache[*Trailer](cacheBytes/4, downloads), newCache[[]byte](cacheBytes-cacheBytes/4, downloads)}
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
func (r *Reader) Read(c Chain, q Query, w Waiter) (*Excerpt, error) {
	for t, err := range r.chunks(c, w, func(e Entry) bool { return e.End > q.From && e.Base < q.UpTo }) {
		if err != nil {
			return nil, err
		}
		for i := t.blockAt(q.From); i < len(t.Blocks) && (i == 0 || t.Blocks[i-1].End < q.UpTo); i++ {
			if q.SkipEmpty && t.Gaps && !t.Blocks[i].Records {
				continue
			}
			if x, err := r.readBlock(t, i, q, w); x != nil || err != nil {
				return x, err
			}
		}
	}
	return nil, nil
}

func (r *Reader) readBlock(t *Trailer, i int, q Query, w Waiter) (*Excerpt, error) {
	it, err := r.blocks.get(r.block(t, i), w)
	if err != nil {
		return nil, err
	}
	rest := it.value
	for len(rest) > 0 && q.passes(record.Batch(rest), t.Gaps) {
		rest = rest[record.Batch(rest).Size():]
	}
	if len(rest) == 0 || record.Batch(rest).BaseOffset() >= q.UpTo {
		r.blocks.release(it, false) // the same query will pass through it again
		return nil, nil
	}
	from := max(q.From, record.Batch(rest).BaseOffset())
	size, end := q.take(rest, from)
	spent := size == len(rest)
	for next := i + 1; spent && next <= min(i+readAhead, len(t.Blocks)-1); next++ {
		r.blocks.prefetch(r.block(t, next))
	}
	return &Excerpt{rest[:size], end, t.abortedIn(from, end), func() { r.blocks.release(it, spent) }}, nil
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
func (r *Reader) chunks(c Chain, w Waiter, enter func(Entry) bool) iter.Seq2[*Trailer, error] {
	return func(yield func(*Trailer, error) bool) {
		load := r.loader(c.Folder, w)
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

func (r *Reader) loader(folder string, w Waiter) Loader {
	return func(ref Ref) (*Trailer, error) {
		run := func(ctx context.Context) (*Trailer, error) { return Load(ctx, r.store, folder, ref) }
		// A read needs up to three trailers at once, so they must fit together however large they are.
		cost := min(decodedCost*ref.TrailerBytes, r.trailers.budget/4)
		it, err := r.trailers.get(download[*Trailer]{place{folder, ref.Name, ref.DataBytes}, cost, run}, w)
		if err != nil {
			return nil, err
		}
		r.trailers.release(it, false)
		return it.value, nil
	}
}

// block returns the download of a block. Its value consists of whole batches.
func (r *Reader) block(t *Trailer, i int) download[[]byte] {
	b := t.Blocks[i]
	return download[[]byte]{place{t.Folder, t.Name, b.At}, b.Size, func(ctx context.Context) ([]byte, error) {
		data, err := b.read(object(ctx, r.store, t.Folder+t.Name))
		for rest := data; err == nil && len(rest) > 0; {
			_, rest, err = record.Next(rest)
		}
		if err != nil {
			return nil, fmt.Errorf("read %s%s: %w", t.Folder, t.Name, err)
		}
		return data, nil
	}}
}
