//go:build race

package hugepage

// reserve uses the heap, because the race detector ignores mapped memory.
func reserve(size int) []byte { return make([]byte, size) }
