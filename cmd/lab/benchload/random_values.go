package benchload

import (
	"math/rand/v2"
	"sync"
)

// randomBytes is the pool that values are cut from, because making each value would cost the producer more than
// sending it. The pool is far larger than the window of a compressor in a database or a file system.
var randomBytes = sync.OnceValue(func() []byte {
	pool := make([]byte, 32<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(pool) // it never fails
	return pool
})

// randomValues returns values that cannot be compressed, neither alone nor together.
type randomValues struct {
	pool     []byte
	size, at int
}

func newRandomValues(size int) *randomValues {
	return &randomValues{pool: randomBytes(), size: size}
}

// next returns the next value. The caller must not change it.
func (v *randomValues) next() []byte {
	if v.at+v.size > len(v.pool) {
		v.at = 0
	}
	v.at += v.size
	return v.pool[v.at-v.size : v.at]
}
