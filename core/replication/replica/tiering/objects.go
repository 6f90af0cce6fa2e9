package tiering

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"github.com/quorate/quorate/core/storage/bucket"
	"github.com/quorate/quorate/core/storage/tier"
)

// listed is a chunk in a listing.
type listed struct {
	tier.Name
	object bucket.Object
}

// eachChunk calls f for the chunks below a folder. It ignores all other objects, so they are never deleted.
func (s *shared) eachChunk(ctx context.Context, folder string, f func(listed) (more bool)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stalled := time.AfterFunc(tier.Patience(0), cancel)
	defer stalled.Stop()
	for o, err := range s.Store.List(ctx, folder) {
		if err != nil {
			return err
		}
		if name, ok := tier.ParseName(path.Base(o.Name)); ok && !f(listed{name, o}) {
			return nil
		}
		stalled.Reset(tier.Patience(0))
	}
	return ctx.Err()
}

// list returns the partition's chunks.
func (p *partition) list(ctx context.Context) (all []listed, err error) {
	err = p.eachChunk(ctx, p.folder, func(c listed) bool {
		if path.Dir(c.object.Name)+"/" == p.folder {
			all = append(all, c)
		}
		return true
	})
	return all, err
}

// deleteAll deletes chunks oldest first, so that what an interruption leaves is still the end of a chain.
func (s *shared) deleteAll(ctx context.Context, chunks []listed) error {
	slices.SortFunc(chunks, byEnd)
	for _, c := range chunks {
		limited, cancel := context.WithTimeout(ctx, tier.Patience(0))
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
	ctx, cancel := context.WithTimeout(ctx, tier.Patience(0))
	defer cancel()
	return s.Store.AbortUploads(ctx, folder, before)
}

// isLost reports whether the store has answered, but without the object's bytes.
func isLost(err error) bool {
	return errors.Is(err, bucket.ErrNotFound) || errors.Is(err, tier.ErrDamaged)
}

// lostAfter is how often in a row a chunk must be missing or damaged before it counts as lost.
const lostAfter = 5

// insist repeats a download whose result looks lost, because bytes may also be damaged on their way.
func insist(load func() (*tier.Trailer, error)) (t *tier.Trailer, err error) {
	for range lostAfter {
		if t, err = load(); !isLost(err) {
			break
		}
	}
	return t, err
}

func (p *partition) loadListed(ctx context.Context, c listed) (*tier.Trailer, error) {
	return insist(func() (*tier.Trailer, error) { return tier.LoadListed(ctx, p.Store, c.object) })
}
