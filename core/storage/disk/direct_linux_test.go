//go:build !portable

package disk

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestOnlyAlignedWritesToDirectFilesBypassTheCache(t *testing.T) {
	f, err := OS{}.OpenFile(filepath.Join(t.TempDir(), "ring"), os.O_RDWR|os.O_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	cached, ok := f.(osFile)
	if !ok {
		t.Fatalf("a file opened without Direct is a %T", f)
	}
	// Without a second descriptor, exactly the direct writes fail.
	d := &directFile{osFile: cached}
	for _, tt := range []struct {
		at, size int64
		direct   bool
	}{{BlockSize, BlockSize, true}, {1, BlockSize, false}, {BlockSize, 1, false}} {
		if _, err := d.WritevAt([][]byte{make([]byte, tt.size)}, tt.at); (err != nil) != tt.direct {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}

// One refusal turns direct writes off for good, and some kernels refuse a write that begins with an empty piece.
func TestEmptyPiecesKeepWritesDirect(t *testing.T) {
	f, err := OS{}.OpenFile(filepath.Join(t.TempDir(), "ring"), os.O_RDWR|os.O_CREATE|Direct)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	block := make([]byte, 64<<10)
	if _, err := f.WritevAt([][]byte{block}, 0); err != nil {
		t.Fatal(err)
	}
	d, ok := f.(*directFile)
	if !ok || d.refused.Load() {
		t.Skip("the temporary directory has no direct writes")
	}
	for _, pieces := range [][][]byte{{block[:0], block}, {block, nil, block}, {block, nil}, {nil}} {
		want := int64(len(slices.Concat(pieces...)))
		if n, err := d.WritevAt(pieces, 0); n != want || err != nil || d.refused.Load() {
			t.Fatalf("wrote %d of %d bytes in %d pieces; refused: %v, error: %v", n, want, len(pieces), d.refused.Load(), err)
		}
	}
}
