package disk

// CopyOut is copy for a destination that only the disk will read, in a direct write. Where it can, it
// avoids waiting for the old contents of dst: it bypasses the CPU's caches, or prefetches dst on processors
// that bypass them slowly. The slices must have the same length and must not overlap.
func CopyOut(dst, src []byte) {
	if len(dst) != len(src) {
		panic("disk: CopyOut needs slices of the same length")
	}
	if len(src) < minCopyOut {
		copy(dst, src)
		return
	}
	copyLarge(dst, src)
}

// minCopyOut is the least that is worth the wait for memory at the end of an uncached copy.
const minCopyOut = 4 << 10
