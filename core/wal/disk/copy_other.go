//go:build !amd64 || race

package disk

// copyUncached is a plain copy, which the race detector can see.
func copyUncached(dst, src []byte) { copy(dst, src) }
