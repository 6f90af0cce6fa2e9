//go:build !race

package disk

import "unsafe"

const cacheLine = 64

// copyUncached needs at least two cache lines.
func copyUncached(dst, src []byte) {
	head := int(-uintptr(unsafe.Pointer(&dst[0])) % cacheLine)
	tail := head + (len(src)-head)&^(cacheLine-1)
	copy(dst[:head], src)
	copy(dst[tail:], src[tail:])
	streamLines(&dst[head], &src[head], tail-head)
}

// streamLines copies n bytes with non-temporal stores. dst is aligned to a cache line, and n is a positive
// multiple of one.
//
//go:noescape
func streamLines(dst, src *byte, n int)
