//go:build !race

package directbuffer

import "golang.org/x/sys/unix"

// reserve returns untouched memory, or nil. It avoids the heap, because the garbage collector would
// count all of it as live.
func reserve(size int) []byte {
	memory, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		return nil // callers of Get then use the heap
	}
	return memory
}

func release(memory []byte) { _ = unix.Munmap(memory) } // fails only for memory that reserve has not returned
