//go:build !race

package disk

import "unsafe"

const cacheLine = 64

// slowStreaming reports whether this processor's non-temporal stores are slower than loading the destination.
var slowStreaming = isSkylakeServer(cpuSignature())

// isSkylakeServer reports whether a signature has family 6 and model 85, which Cascade Lake and Cooper Lake share.
func isSkylakeServer(signature uint32) bool {
	const familyAndModel = 0x0fff0ff0
	return signature&familyAndModel == 0x00050650
}

func copyLarge(dst, src []byte) { copyByLine(dst, src, slowStreaming) }

// copyByLine needs at least two cache lines.
func copyByLine(dst, src []byte, prefetch bool) {
	head := int(-uintptr(unsafe.Pointer(&dst[0])) % cacheLine)
	tail := head + (len(src)-head)&^(cacheLine-1)
	copy(dst[:head], src)
	if prefetch {
		storeLines(&dst[head], &src[head], tail-head)
		copy(dst[tail:], src[tail:]) // last, because its line has been prefetched by now
		return
	}
	copy(dst[tail:], src[tail:])
	streamLines(&dst[head], &src[head], tail-head)
}

// streamLines copies n bytes with non-temporal stores. dst is aligned to a cache line, and n is a positive
// multiple of one.
//
//go:noescape
func streamLines(dst, src *byte, n int)

// storeLines is like streamLines, but uses ordinary stores and prefetches dst a page ahead.
//
//go:noescape
func storeLines(dst, src *byte, n int)

// cpuSignature returns the processor's family, model and stepping, from CPUID leaf 1.
func cpuSignature() uint32
