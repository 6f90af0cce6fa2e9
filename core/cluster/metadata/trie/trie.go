// Package trie is an immutable hash map. A changed copy shares all but a few nodes with its original, so
// changing a large map is cheap, and so is finding what has changed.
//
// A map's shape and iteration order depend only on its keys, unless their hashes collide. All methods are safe
// for concurrent use.
package trie

import "iter"

// Key is a map key. Equal keys must have equal hashes.
type Key interface {
	comparable
	Hash() uint64
}

// Map is an immutable map. The zero value is empty. Two maps are == if one is an unchanged copy of the other.
type Map[K Key, V any] struct {
	root *node[K, V]
	size int
}

// Each level consumes levelBits of the hash.
const (
	levelBits = 4
	fanout    = 1 << levelBits
)

// node is a branch if it has children, and otherwise a leaf. A branch leads to at least two hashes.
type node[K Key, V any] struct {
	children *[fanout]*node[K, V]

	hash  uint64
	key   K
	value V
	next  *node[K, V] // another key with the same hash
}

func slot(hash uint64, shift int) int { return int(hash >> shift % fanout) }

// Len returns the number of keys.
func (m Map[K, V]) Len() int { return m.size }

// Get returns the value of a key.
func (m Map[K, V]) Get(key K) (value V, ok bool) {
	if n := m.leaf(key.Hash()).find(key); n != nil {
		return n.value, true
	}
	return value, false
}

// SameHash yields the entries whose keys have the same hash as key, which need not be in the map.
func (m Map[K, V]) SameHash(key K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) { m.leaf(key.Hash()).walk(yield) }
}

// All yields every entry.
func (m Map[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) { m.root.walk(yield) }
}

// Values yields every value.
func (m Map[K, V]) Values() iter.Seq[V] {
	return func(yield func(V) bool) { m.root.walk(func(_ K, value V) bool { return yield(value) }) }
}

// With returns a copy in which key has the value.
func (m Map[K, V]) With(key K, value V) Map[K, V] { return m.with(key, value, nil) }

// WithAll is like With for each entry, but copies each node only once. The discarded copies would lie between the
// nodes that remain, and keep several times their memory in use.
func (m Map[K, V]) WithAll(entries iter.Seq2[K, V]) Map[K, V] {
	copied := map[*node[K, V]]bool{}
	for key, value := range entries {
		m = m.with(key, value, copied)
	}
	return m
}

func (m Map[K, V]) with(key K, value V, copied map[*node[K, V]]bool) Map[K, V] {
	leaf := &node[K, V]{hash: key.Hash(), key: key, value: value}
	old := m.leaf(leaf.hash)
	if old.find(key) == nil {
		m.size++
	}
	leaf.next = old.without(key)
	m.root = m.root.replace(leaf.hash, 0, leaf, copied)
	return m
}

// Without returns a copy that lacks key.
func (m Map[K, V]) Without(key K) Map[K, V] {
	hash := key.Hash()
	if old := m.leaf(hash); old.find(key) != nil {
		m.root, m.size = m.root.replace(hash, 0, old.without(key), nil), m.size-1
	}
	return m
}

// Changed yields, once each, the keys that were added, removed or set since old. It may also yield keys whose
// value is the same. If the maps have no common ancestor, it visits all keys of both.
func (m Map[K, V]) Changed(old Map[K, V]) iter.Seq[K] {
	return func(yield func(K) bool) { changed(old.root, m.root, 0, yield) }
}

func changed[K Key, V any](a, b *node[K, V], shift int, yield func(K) bool) bool {
	switch {
	case a == b:
		return true
	case a.isBranch() || b.isBranch():
		for i := range fanout {
			if !changed(a.child(i, shift), b.child(i, shift), shift+levelBits, yield) {
				return false
			}
		}
		return true
	}
	return a.walk(func(key K, _ V) bool { return yield(key) }) &&
		b.walk(func(key K, _ V) bool { return a.find(key) != nil || yield(key) })
}

// leaf returns the leaf with a hash, or nil.
func (m Map[K, V]) leaf(hash uint64) *node[K, V] {
	n := m.root
	for shift := 0; n.isBranch(); shift += levelBits {
		n = n.children[slot(hash, shift)]
	}
	if n == nil || n.hash != hash {
		return nil
	}
	return n
}

// The methods of node accept a nil receiver, which is an empty tree.

func (n *node[K, V]) isBranch() bool { return n != nil && n.children != nil }

// child returns a subtree of a node at the given depth. A leaf counts as a branch with itself as the only child.
func (n *node[K, V]) child(i, shift int) *node[K, V] {
	switch {
	case n.isBranch():
		return n.children[i]
	case n != nil && slot(n.hash, shift) == i:
		return n
	}
	return nil
}

// replace returns a tree in which leaf, which may be nil, holds the keys with the given hash. If copied is not
// nil, leaf is not either, and copied collects the new branches, which may be changed in place.
func (n *node[K, V]) replace(hash uint64, shift int, leaf *node[K, V], copied map[*node[K, V]]bool) *node[K, V] {
	if n == nil || !n.isBranch() && n.hash == hash {
		return leaf
	}
	at := slot(hash, shift)
	if copied[n] {
		n.children[at] = n.children[at].replace(hash, shift+levelBits, leaf, copied)
		return n
	}
	children := new([fanout]*node[K, V])
	for i := range children {
		children[i] = n.child(i, shift)
	}
	children[at] = children[at].replace(hash, shift+levelBits, leaf, copied)

	var last *node[K, V]
	count := 0
	for _, c := range children {
		if c != nil {
			last, count = c, count+1
		}
	}
	if count == 1 && !last.isBranch() {
		return last
	}
	branch := &node[K, V]{children: children}
	if copied != nil {
		copied[branch] = true
	}
	return branch
}

// find searches a leaf.
func (n *node[K, V]) find(key K) *node[K, V] {
	for n != nil && n.key != key {
		n = n.next
	}
	return n
}

// without returns a leaf that lacks key.
func (n *node[K, V]) without(key K) *node[K, V] {
	switch {
	case n == nil:
		return nil
	case n.key == key:
		return n.next
	}
	rest := *n
	rest.next = n.next.without(key)
	return &rest
}

// walk reports whether yield accepted every entry of the tree.
func (n *node[K, V]) walk(yield func(K, V) bool) bool {
	if n.isBranch() {
		for _, c := range n.children {
			if c != nil && !c.walk(yield) {
				return false
			}
		}
		return true
	}
	for ; n != nil; n = n.next {
		if !yield(n.key, n.value) {
			return false
		}
	}
	return true
}
