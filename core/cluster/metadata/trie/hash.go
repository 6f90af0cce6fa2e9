package trie

// A Hasher computes the hash of a key, starting from its zero value. It has no random seed, so that a map
// iterates in the same order in every process.
type Hasher uint64

// Add returns the state after one more value.
func (h Hasher) Add(v uint64) Hasher {
	const multiplier = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio
	h = (h + Hasher(v) + 1) * multiplier
	return h ^ h>>32
}

// Sum returns the hash. The last value needs another round to reach all bits.
func (h Hasher) Sum() uint64 { return uint64(h.Add(0)) }
