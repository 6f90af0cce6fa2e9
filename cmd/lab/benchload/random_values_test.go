package benchload

import (
	"testing"

	"github.com/klauspost/compress/zstd"
)

func TestRandomValuesCannotBeCompressed(t *testing.T) {
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []int{16, 1000, 950 << 10} {
		values := newRandomValues(size)
		values.at = len(values.pool) - 1<<20 // so that the values wrap around
		var all []byte
		for len(all) < 4<<20 {
			value := values.next()
			if len(value) != size {
				t.Fatalf("got a value of %d bytes, want %d", len(value), size)
			}
			all = append(all, value...)
		}
		if packed := encoder.EncodeAll(all, nil); len(packed) < len(all) {
			t.Errorf("%d bytes in values of %d shrink to %d", len(all), size, len(packed))
		}
	}
}
