// Package objectstoretest checks that a store keeps the promises of objectstore.Store.
package objectstoretest

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/storage/objectstore"
)

// part is the size above which a store may upload an object in pieces.
const part = 8 << 20

// Run tests an empty store. many is the length of the longest listing.
func Run(t *testing.T, s objectstore.Store, many int) {
	t.Run("ranges", func(t *testing.T) { ranges(t, s) })
	t.Run("failing body", func(t *testing.T) { failingBody(t, s) })
	t.Run("listing", func(t *testing.T) { listing(t, s, many) })
	t.Run("invalid names", func(t *testing.T) {
		for _, name := range []string{"", ".", "a/", "a//b", "a/../b"} {
			if s.Put(t.Context(), name, strings.NewReader("x")) == nil || s.Delete(t.Context(), name) == nil {
				t.Errorf("%q is accepted", name)
			}
		}
	})
	t.Run("concurrent checks", func(t *testing.T) {
		var g errgroup.Group
		for range 8 {
			g.Go(func() error { return objectstore.Check(t.Context(), s) })
		}
		want(t, g.Wait(), nil)
		wantSizes(t, s, "", nil)
	})
}

func want(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

// Sizes lists a folder, and returns the sizes by name.
func Sizes(t *testing.T, s objectstore.Store, folder string) map[string]int64 {
	t.Helper()
	sizes := map[string]int64{}
	for o, err := range s.List(t.Context(), folder) {
		want(t, err, nil)
		if _, twice := sizes[o.Name]; twice || o.Modified.IsZero() {
			t.Errorf("%+v is listed twice, or without a time", o)
		}
		sizes[o.Name] = o.Size
	}
	return sizes
}

func wantSizes(t *testing.T, s objectstore.Store, folder string, want map[string]int64) {
	t.Helper()
	if got := Sizes(t, s, folder); !maps.Equal(got, want) {
		t.Fatalf("%q holds %v, want %v", folder, got, want)
	}
}

func random(size int64) []byte {
	data := make([]byte, size)
	rand.Read(data)
	return data
}

func ranges(t *testing.T, s objectstore.Store) {
	for _, size := range []int64{1, 100_000, part, 2*part + 1} {
		ctx, name, data := t.Context(), fmt.Sprint("ranges/0/", size), random(size)
		want(t, s.Put(ctx, name, iotest.HalfReader(bytes.NewReader(data))), nil)
		wantSizes(t, s, "ranges/", map[string]int64{name: size})
		for _, r := range [][2]int64{{0, size}, {0, 1}, {size - 1, size}, {size / 3, size - size/3}} {
			got := make([]byte, r[1]-r[0])
			want(t, s.ReadAt(ctx, name, got, r[0]), nil)
			if !bytes.Equal(got, data[r[0]:r[1]]) {
				t.Errorf("the bytes %v of %d differ", r, size)
			}
		}
		for _, offset := range []int64{size - 1, size, size + 5} {
			want(t, s.ReadAt(ctx, name, make([]byte, 2), offset), io.ErrUnexpectedEOF)
		}
		for range 2 {
			want(t, s.Delete(ctx, name), nil)
			want(t, s.ReadAt(ctx, name, make([]byte, 1), 0), objectstore.ErrNotFound)
		}
	}
}

func failingBody(t *testing.T, s objectstore.Store) {
	for _, size := range []int64{10, part + 10} {
		for _, failure := range []error{io.ErrUnexpectedEOF, fmt.Errorf("read a segment: %w", io.EOF)} {
			want(t, s.Put(t.Context(), "failing/object", io.MultiReader(bytes.NewReader(random(size)), iotest.ErrReader(failure))), failure)
			wantSizes(t, s, "failing/", nil)
		}
	}
}

func listing(t *testing.T, s objectstore.Store, many int) {
	inside := map[string]int64{"list/1/deeper/a b+c": 1}
	for n := range many {
		inside[fmt.Sprint("list/1/", n)] = 1
	}
	const neighbour = "list/10/0"
	for _, name := range append(slices.Collect(maps.Keys(inside)), neighbour) {
		want(t, s.Put(t.Context(), name, strings.NewReader("x")), nil)
	}
	wantSizes(t, s, "list/1/", inside)
	wantSizes(t, s, "list/2/", nil)

	// A listing that is cut short must not look complete.
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	seen, failure := 0, error(nil)
	for _, err := range s.List(ctx, "list/1/") {
		seen, failure = seen+1, err
		cancel()
	}
	if seen < len(inside) {
		want(t, failure, context.Canceled)
	}

	for o, err := range s.List(t.Context(), "list/1/") {
		want(t, err, nil)
		want(t, s.Delete(t.Context(), o.Name), nil)
	}
	wantSizes(t, s, "list/", map[string]int64{neighbour: 1})
	want(t, s.Delete(t.Context(), neighbour), nil)
}

// Uploads tests a store that keeps unfinished uploads. An upload that has been aborted cannot be completed.
func Uploads(t *testing.T, s objectstore.Store) {
	for _, tt := range []struct {
		folder  string
		before  time.Duration
		aborted bool
	}{{"uploads/", -time.Hour, false}, {"other/", time.Hour, false}, {"uploads/", time.Hour, true}, {"", time.Hour, true}} {
		name := "uploads/0/" + rand.Text()
		body, feed := io.Pipe()
		var put errgroup.Group
		put.Go(func() error {
			defer body.CloseWithError(io.ErrClosedPipe)
			return s.Put(t.Context(), name, body)
		})
		_, err := feed.Write(random(part + 1))
		want(t, err, nil)
		wantSizes(t, s, "uploads/", nil)
		want(t, errors.Join(s.AbortUploads(t.Context(), tt.folder, time.Now().Add(tt.before)), feed.Close()), nil)
		if err := put.Wait(); (err != nil) != tt.aborted {
			t.Errorf("%+v: the upload ended with %v", tt, err)
		}
		want(t, s.Delete(t.Context(), name), nil)
	}
}
