package disk

import (
	"bytes"
	"errors"
	"io"
	"path/filepath"
	"testing"
)

func TestUncachedReadsNeedNoAlignment(t *testing.T) {
	name, content := filepath.Join(t.TempDir(), "file"), bytes.Repeat([]byte("eleven byte"), 60_000)
	if err := WriteFile(OS{}, name, content, false); err != nil {
		t.Fatal(err)
	}
	f, err := OpenUncached(OS{}, name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, at := range []int{0, 1, 4095, 4096, len(content) - 5, len(content)} {
		for _, size := range []int{1, 4096, 300_000} {
			got, want := make([]byte, size), content[at:min(at+size, len(content))]
			if n, err := f.ReadAt(got, int64(at)); !bytes.Equal(got[:n], want) || errors.Is(err, io.EOF) != (n < size) {
				t.Errorf("%d bytes at %d: got %d, %v", size, at, n, err)
			}
		}
	}
}
