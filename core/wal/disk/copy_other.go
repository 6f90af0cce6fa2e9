//go:build !amd64 || race

package disk

// copyLarge is a plain copy, which the race detector can see.
func copyLarge(dst, src []byte) { copy(dst, src) }
