//go:build race

package directbuffer

import "sync/atomic"

// static keeps the first pool out of the heap, as in other builds.
var static struct {
	taken  atomic.Bool
	memory [(maxPages + 1) * pageSize]byte
}

// reserve avoids mapped memory, which the race detector ignores.
func reserve(size int) []byte {
	if size == len(static.memory) && !static.taken.Swap(true) {
		return static.memory[:]
	}
	return make([]byte, size)
}

// release leaves the memory to the garbage collector.
func release([]byte) {}
