// Package trie is an immutable hash map. A changed copy shares all but a few nodes with its original, so
// changing a large map is cheap, and so is finding what has changed.
//
// A map's shape and iteration order depend only on its keys, unless their hashes collide. All functions are safe
// for concurrent use.
//
// The types have no methods, to keep builds short. Go compiles every method of a generic type again in each package
// that can reach the type, and most of the broker reaches these through the metadata image.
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
func Len[K Key, V any](m Map[K, V]) int { return m.size }

// Get returns the value of a key.
func Get[K Key, V any](m Map[K, V], key K) (value V, ok bool) {
	if n := find(leafAt(m, key.Hash()), key); n != nil {
		return n.value, true
	}
	return value, false
}

// SameHash yields the entries whose keys have the same hash as key, which need not be in the map.
func SameHash[K Key, V any](m Map[K, V], key K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) { walk(leafAt(m, key.Hash()), yield) }
}

// All yields every entry.
func All[K Key, V any](m Map[K, V]) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) { walk(m.root, yield) }
}

// Values yields every value.
func Values[K Key, V any](m Map[K, V]) iter.Seq[V] {
	return func(yield func(V) bool) { walk(m.root, func(_ K, value V) bool { return yield(value) }) }
}

// With returns a copy in which key has the value.
func With[K Key, V any](m Map[K, V], key K, value V) Map[K, V] { return with(m, key, value, nil) }

// WithAll is like With for each entry, but copies each node only once. The discarded copies would lie between the
// nodes that remain, and keep several times their memory in use.
func WithAll[K Key, V any](m Map[K, V], entries iter.Seq2[K, V]) Map[K, V] {
	copied := map[*node[K, V]]bool{}
	for key, value := range entries {
		m = with(m, key, value, copied)
	}
	return m
}

func with[K Key, V any](m Map[K, V], key K, value V, copied map[*node[K, V]]bool) Map[K, V] {
	leaf := &node[K, V]{hash: key.Hash(), key: key, value: value}
	old := leafAt(m, leaf.hash)
	if find(old, key) == nil {
		m.size++
	}
	leaf.next = without(old, key)
	m.root = replace(m.root, leaf.hash, 0, leaf, copied)
	return m
}

// Without returns a copy that lacks key.
func Without[K Key, V any](m Map[K, V], key K) Map[K, V] {
	hash := key.Hash()
	if old := leafAt(m, hash); find(old, key) != nil {
		m.root, m.size = replace(m.root, hash, 0, without(old, key), nil), m.size-1
	}
	return m
}

// Changed yields, once each, the keys that were added, removed or set since old. It may also yield keys whose
// value is the same. If the maps have no common ancestor, it visits all keys of both.
func Changed[K Key, V any](m Map[K, V], old Map[K, V]) iter.Seq[K] {
	return func(yield func(K) bool) { changed(old.root, m.root, 0, yield) }
}

func changed[K Key, V any](a, b *node[K, V], shift int, yield func(K) bool) bool {
	switch {
	case a == b:
		return true
	case isBranch(a) || isBranch(b):
		for i := range fanout {
			if !changed(child(a, i, shift), child(b, i, shift), shift+levelBits, yield) {
				return false
			}
		}
		return true
	}
	return walk(a, func(key K, _ V) bool { return yield(key) }) &&
		walk(b, func(key K, _ V) bool { return find(a, key) != nil || yield(key) })
}

// leafAt returns the leaf with a hash, or nil.
func leafAt[K Key, V any](m Map[K, V], hash uint64) *node[K, V] {
	n := m.root
	for shift := 0; isBranch(n); shift += levelBits {
		n = n.children[slot(hash, shift)]
	}
	if n == nil || n.hash != hash {
		return nil
	}
	return n
}

// The functions below accept a nil node, which is an empty tree.

func isBranch[K Key, V any](n *node[K, V]) bool { return n != nil && n.children != nil }

// child returns a subtree of a node at the given depth. A leaf counts as a branch with itself as the only child.
func child[K Key, V any](n *node[K, V], i, shift int) *node[K, V] {
	switch {
	case isBranch(n):
		return n.children[i]
	case n != nil && slot(n.hash, shift) == i:
		return n
	}
	return nil
}

// replace returns a tree in which leaf, which may be nil, holds the keys with the given hash. If copied is not
// nil, leaf is not either, and copied collects the new branches, which may be changed in place.
func replace[K Key, V any](n *node[K, V], hash uint64, shift int, leaf *node[K, V], copied map[*node[K, V]]bool) *node[K, V] {
	if n == nil || !isBranch(n) && n.hash == hash {
		return leaf
	}
	at := slot(hash, shift)
	if copied[n] {
		n.children[at] = replace(n.children[at], hash, shift+levelBits, leaf, copied)
		return n
	}
	children := new([fanout]*node[K, V])
	for i := range children {
		children[i] = child(n, i, shift)
	}
	children[at] = replace(children[at], hash, shift+levelBits, leaf, copied)

	var last *node[K, V]
	count := 0
	for _, c := range children {
		if c != nil {
			last, count = c, count+1
		}
	}
	if count == 1 && !isBranch(last) {
		return last
	}
	branch := &node[K, V]{children: children}
	if copied != nil {
		copied[branch] = true
	}
	return branch
}

// find searches a leaf.
func find[K Key, V any](n *node[K, V], key K) *node[K, V] {
	for n != nil && n.key != key {
		n = n.next
	}
	return n
}

// without returns a leaf that lacks key.
func without[K Key, V any](n *node[K, V], key K) *node[K, V] {
	switch {
	case n == nil:
		return nil
	case n.key == key:
		return n.next
	}
	rest := *n
	rest.next = without(n.next, key)
	return &rest
}

// walk reports whether yield accepted every entry of the tree.
func walk[K Key, V any](n *node[K, V], yield func(K, V) bool) bool {
	if isBranch(n) {
		for _, c := range n.children {
			if c != nil && !walk(c, yield) {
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
