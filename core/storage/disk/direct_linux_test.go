//go:build !portable

package disk

import (
	"os"
	"path/filepath"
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
	}{{directAlign, directAlign, true}, {1, directAlign, false}, {directAlign, 1, false}} {
		if _, err := d.WritevAt([][]byte{make([]byte, tt.size)}, tt.at); (err != nil) != tt.direct {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}
