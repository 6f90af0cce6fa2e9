package metadata

import (
	"encoding/binary"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
)

// Hash implements trie.Key.
func (u UUID) Hash() uint64 {
	return trie.Hasher(0).Add(binary.BigEndian.Uint64(u[:])).Add(binary.BigEndian.Uint64(u[8:])).Sum()
}

// topicName is a topic's name as a key.
type topicName string

// Hash gives names that collide (see TopicNamesCollide) the same hash, so that one lookup finds them.
func (n topicName) Hash() uint64 {
	var h trie.Hasher
	for i := range len(n) {
		c := n[i]
		if c == '.' {
			c = '_'
		}
		h = h.Add(uint64(c))
	}
	return h.Sum()
}

// Hash implements trie.Key.
func (r ConfigResource) Hash() uint64 {
	h := trie.Hasher(r.Type)
	for i := range len(r.Name) {
		h = h.Add(uint64(r.Name[i]))
	}
	return h.Sum()
}
