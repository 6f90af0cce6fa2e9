package remotelog

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/quorate/quorate/core/storage/objectstore"
)

// Chain is the tiered part of a partition at one moment.
type Chain struct {
	Folder string
	Start  int64 // earlier records are deleted, even if the catalog still lists their chunks
	Head   Ref   // the newest chunk, or zero if there is none
	// Catalog, if it is set, takes the place of Head's catalog, parts of which cannot be read.
	Catalog *Trailer
}

// A Loader returns the trailer of one of a chain's chunks.
type Loader func(Ref) (*Trailer, error)

// Walk yields the chain's chunks in order. It skips each page and each chunk for which enter returns false, and loads
// only the newest trailer and those of the pages that it enters. An error ends the sequence.
func (c Chain) Walk(load Loader, enter func(Entry) bool) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		if c.Head == (Ref{}) {
			return
		}
		wanted := func(e Entry) bool { return e.End > c.Start && enter(e) }
		page := func(last *Trailer, err error) (more bool) {
			if err != nil {
				yield(Entry{}, err)
				return false
			}
			for _, e := range last.Chunks {
				if wanted(e) && !yield(e, nil) {
					return false
				}
			}
			return !wanted(last.Entry) || yield(last.Entry, nil)
		}
		head, err := c.Catalog, error(nil)
		if head == nil {
			head, err = load(c.Head)
		}
		for i := 0; err == nil && i < len(head.Pages); i++ {
			if wanted(head.Pages[i]) && !page(load(head.Pages[i].Ref)) {
				return
			}
		}
		page(head, err)
	}
}

// First returns the first chunk that Walk yields, or a zero Entry.
func (c Chain) First(load Loader, enter func(Entry) bool) (first Entry, err error) {
	c.Walk(load, enter)(func(e Entry, failed error) bool {
		first, err = e, failed
		return false
	})
	return first, err
}

// Measure returns the size of the chain's batches, and the largest Newest among its chunks.
func (c Chain) Measure(load Loader) (bytes, newest int64, err error) {
	add := func(e Entry) { bytes, newest = bytes+e.Bytes, max(newest, e.Newest) }
	for e, err := range c.straddling(load, add) {
		if err != nil {
			return 0, 0, err
		}
		add(e)
	}
	return bytes, newest, nil
}

// straddling yields the chunk that begins before Start, if there is one. It calls whole for lines that cover the rest.
func (c Chain) straddling(load Loader, whole func(Entry)) iter.Seq2[Entry, error] {
	return c.Walk(load, func(e Entry) bool {
		if e.Base >= c.Start {
			whole(e)
		}
		return e.Base < c.Start
	})
}

// Load downloads and checks a trailer.
func Load(ctx context.Context, store objectstore.Store, folder string, ref Ref) (*Trailer, error) {
	t, err := readTrailer(object(ctx, store, folder+ref.Name), ref.DataBytes, ref.TrailerBytes, decodeTrailer)
	return named(folder+ref.Name, t, err)
}

// LoadBlocks is like Load, but decodes only what Download needs. Its cost does not grow with the catalog.
func LoadBlocks(ctx context.Context, store objectstore.Store, folder string, ref Ref) (*Trailer, error) {
	t, err := readTrailer(object(ctx, store, folder+ref.Name), ref.DataBytes, ref.TrailerBytes, decodeBlocks)
	return named(folder+ref.Name, t, err)
}

// LoadListed is like Load, for a chunk that is known only from a listing.
func LoadListed(ctx context.Context, store objectstore.Store, o objectstore.Object) (*Trailer, error) {
	t, err := Inspect(object(ctx, store, o.Name), o.Size)
	return named(o.Name, t, err)
}

func named(name string, t *Trailer, err error) (*Trailer, error) {
	if err == nil && t.Folder+t.Name != name {
		err = fmt.Errorf("%w: it was uploaded as %s%s", ErrDamaged, t.Folder, t.Name)
	}
	if err != nil {
		return nil, naming(name, err)
	}
	return t, nil
}

// DamageError names the object of an ErrDamaged.
type DamageError struct {
	Object string // including the folder
	Err    error
}

func (e *DamageError) Error() string { return fmt.Sprintf("read %s: %v", e.Object, e.Err) }
func (e *DamageError) Unwrap() error { return e.Err }

// naming adds an object's name to an error of this package. Those of a store have it already.
func naming(name string, err error) error {
	if errors.Is(err, ErrDamaged) {
		return &DamageError{name, err}
	}
	return err
}

// Patience returns how long a request that transfers that many bytes may take.
func Patience(bytes int64) time.Duration {
	const slowestBytesPerSecond = 256 << 10
	return 15*time.Second + time.Duration(bytes/slowestBytesPerSecond)*time.Second
}

type readerAt func(p []byte, offset int64) (int, error)

func (f readerAt) ReadAt(p []byte, offset int64) (int, error) { return f(p, offset) }

func object(ctx context.Context, store objectstore.Store, name string) readerAt {
	return func(p []byte, offset int64) (int, error) {
		ctx, cancel := context.WithTimeout(ctx, Patience(int64(len(p))))
		defer cancel()
		if err := store.ReadAt(ctx, name, p, offset); err != nil {
			return 0, err
		}
		return len(p), nil
	}
}
