package tiering

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"path"
	"slices"
	"time"

	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/record"
)

// listed is a chunk in a listing.
type listed struct {
	remotelog.Name
	object objectstore.Object
}

// eachChunk calls f for the chunks below a folder. It ignores all other objects, so they are never deleted.
func (s *shared) eachChunk(ctx context.Context, folder string, f func(listed) (more bool)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stalled := time.AfterFunc(remotelog.Patience(0), cancel)
	defer stalled.Stop()
	for o, err := range s.Store.List(ctx, folder) {
		if err != nil {
			return err
		}
		if name, ok := remotelog.ParseName(path.Base(o.Name)); ok && !f(listed{name, o}) {
			return nil
		}
		stalled.Reset(remotelog.Patience(0))
	}
	return ctx.Err()
}

// sortedAfter is how many chunks must come in order before a listing counts as sorted. Most stores sort, but none has to.
const sortedAfter = 100

// list returns at least the partition's chunks that end at or before an offset.
func (p *partition) list(ctx context.Context, upTo int64) (all []listed, err error) {
	sorted := true
	err = p.eachChunk(ctx, p.folder, func(c listed) bool {
		if path.Dir(c.object.Name)+"/" != p.folder {
			return true
		}
		sorted = sorted && (len(all) == 0 || all[len(all)-1].End <= c.End)
		all = append(all, c)
		return !sorted || len(all) < sortedAfter || c.End <= upTo
	})
	return all, err
}

// deleteAll deletes chunks oldest first, so that an interruption leaves no hole in a chain.
func (s *shared) deleteAll(ctx context.Context, chunks []listed) error {
	slices.SortFunc(chunks, byEnd)
	for _, c := range chunks {
		limited, cancel := context.WithTimeout(ctx, remotelog.Patience(0))
		err := s.Store.Delete(limited, c.object.Name)
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

func byEnd(a, b listed) int { return cmp.Compare(a.End, b.End) }

func (s *shared) abortUploads(ctx context.Context, folder string, before time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, remotelog.Patience(0))
	defer cancel()
	return s.Store.AbortUploads(ctx, folder, before)
}

// isLost reports whether err means that an object is missing or damaged, as opposed to the store being unavailable.
func isLost(err error) bool {
	return errors.Is(err, objectstore.ErrNotFound) || errors.Is(err, remotelog.ErrDamaged)
}

// damagedAfter is the number of consecutive damaged downloads after which the object itself counts as damaged.
const damagedAfter = 16

// retryDamaged repeats a download whose result is damaged, because the damage may have happened in transit.
func retryDamaged[T any](download func() (T, error)) (result T, err error) {
	for range damagedAfter {
		if result, err = download(); !errors.Is(err, remotelog.ErrDamaged) {
			break
		}
	}
	return result, err
}

func (p *partition) loadTrailer(ctx context.Context, ref remotelog.Ref) (*remotelog.Trailer, error) {
	return retryDamaged(func() (*remotelog.Trailer, error) { return remotelog.Load(ctx, p.Store, p.folder, ref) })
}

// batchesOf returns a chunk's batches before an offset.
func (s *shared) batchesOf(ctx context.Context, t *remotelog.Trailer, end int64) remotelog.Source {
	return func(from int64) ([]byte, error) {
		return retryDamaged(func() ([]byte, error) {
			batches, _, err := t.Download(ctx, s.Store, from, end, 0)
			return batches, err
		})
	}
}

// batchesIn yields a chunk's batches among the offsets [from, end). An error ends the sequence.
func (s *shared) batchesIn(ctx context.Context, t *remotelog.Trailer, from, end int64) iter.Seq2[record.Batch, error] {
	return func(yield func(record.Batch, error) bool) {
		for source := s.batchesOf(ctx, t, end); ; {
			batches, err := source(from)
			if err != nil {
				yield(nil, err)
			}
			if len(batches) == 0 {
				return
			}
			for b, err := range record.Split(batches) {
				if !yield(b, err) || err != nil {
					return
				}
				from = b.LastOffset() + 1
			}
		}
	}
}

// verifyBatches reads a chunk's batches among the offsets [from, end).
func (s *shared) verifyBatches(ctx context.Context, t *remotelog.Trailer, from, end int64) (err error) {
	for from < end && err == nil {
		from, err = retryDamaged(func() (int64, error) {
			_, next, err := t.Download(ctx, s.Store, from, end, objectstore.PartBytes)
			return next, err
		})
	}
	return err
}
