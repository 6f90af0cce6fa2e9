package audit

import (
	"runtime"
	"runtime/pprof"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

//go:noinline
func fillCache(size int) (blocks [][]byte) {
	const block = 64 << 10 // only one in eight is sampled
	for range size / block {
		blocks = append(blocks, make([]byte, block))
	}
	return blocks
}

func TestLiveHeapLeavesOutOneFunction(t *testing.T) {
	const size = 128 << 20
	cache := fillCache(size)
	runtime.GC()
	var profile strings.Builder
	must.NoError(t, pprof.Lookup("heap").WriteTo(&profile, 1))
	runtime.KeepAlive(cache)

	all, err := LiveHeap(profile.String(), "audit.another")
	must.NoError(t, err)
	rest, err := LiveHeap(profile.String(), "audit.fillCache")
	must.NoError(t, err)
	if cached := all - rest; all < size || cached < size/2 || cached > size*3/2 {
		t.Errorf("the cache has %d of %d bytes, want about %d", cached, all, size)
	}
	if _, err := LiveHeap("404 page not found\n", "audit.fillCache"); err == nil {
		t.Error("an error page passed for a profile")
	}
}
