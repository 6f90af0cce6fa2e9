//go:build !amd64

package disk

func copyUncached(dst, src []byte) { copy(dst, src) }
