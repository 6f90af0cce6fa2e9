package disk

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestCopyOutAtEveryAlignment(t *testing.T) { checkEveryAlignment(t, CopyOut) }

func checkEveryAlignment(t *testing.T, copyOut func(dst, src []byte)) {
	t.Helper()
	const line = 64
	src := make([]byte, minCopyOut+3*line)
	_, _ = rand.NewChaCha8([32]byte{}).Read(src) // never fails
	got, want := make([]byte, len(src)+line), make([]byte, len(src)+line)
	for at := range line {
		for n := minCopyOut - 1; n <= minCopyOut+2*line; n++ {
			clear(got)
			clear(want)
			from := src[n%line:][:n]
			copyOut(got[at:at+n], from)
			if copy(want[at:], from); !bytes.Equal(got, want) {
				t.Fatalf("%d bytes at %d, or their neighbors, are wrong", n, at)
			}
		}
	}
}

// BenchmarkCopyOut copies into memory that is too large for the CPU's caches.
func BenchmarkCopyOut(b *testing.B) {
	dst := make([]byte, 256<<20)
	for _, size := range []int{minCopyOut, 16 << 10, 64 << 10} {
		for name, do := range map[string]func(dst, src []byte){"copy": func(dst, src []byte) { copy(dst, src) }, "CopyOut": CopyOut} {
			b.Run(fmt.Sprint(size, "/", name), func(b *testing.B) {
				src := make([]byte, size)
				b.SetBytes(int64(size))
				clear(dst)
				for at := 1; b.Loop(); at = (at + size) % (len(dst) - size) {
					do(dst[at:at+size], src)
				}
			})
		}
	}
}
