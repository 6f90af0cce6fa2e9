package logchecksum

import (
	"cmp"
	"slices"
	"sync"
)

// A Point is a replica's state after the entry at an index. The zero value is none.
type Point struct {
	Index uint64 `json:"index"`
	State uint64 `json:"state"`
}

// At returns the point of a replica with this sum. Entries that do not count leave the sum alone, so rest holds the
// numbers that they do change.
func At(index uint64, sum Sum, rest ...uint64) Point {
	state := uint64(sum)
	for _, v := range rest {
		state = mix(state, v)
	}
	return Point{index, state}
}

// Ring n of a trail holds the last ringSize points whose index is a multiple of 1<<(n*ringShift). Two replicas that
// are up to two million entries apart therefore have a point in common.
const (
	rings     = 4
	ringShift = 4
	ringSize  = 512
)

// A Trail holds a replica's recent points, and ever fewer of the older ones. The zero value is empty. It is safe for
// concurrent use.
type Trail struct {
	mu    sync.Mutex
	last  uint64
	rings [rings][ringSize]Point
	// left holds the heads before the last snapshot. They are the only trace of a history that the snapshot has replaced.
	left []Point
}

// slot returns the place in a ring of the last multiple up to index. The caller holds mu.
func (t *Trail) slot(ring int, index uint64) *Point {
	return &t.rings[ring][index>>(ring*ringShift)%ringSize]
}

func roundDown(ring int, index uint64) uint64 { return index &^ (1<<(ring*ringShift) - 1) }

// Add appends a point. After a snapshot, its index need not be the next.
func (t *Trail) Add(p Point) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.Index > t.last+1 {
		t.left = t.heads()
	}
	t.last = p.Index
	for ring := 0; ring < rings && roundDown(ring, p.Index) == p.Index; ring++ {
		*t.slot(ring, p.Index) = p
	}
}

// Last returns the index of the newest point, or 0.
func (t *Trail) Last() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.last
}

// Heads returns the newest point of each ring, newest first, and then those from before the last snapshot. These are the
// points that a peer is most likely to have.
func (t *Trail) Heads() []Point {
	t.mu.Lock()
	defer t.mu.Unlock()
	return append(t.heads(), t.left...)
}

// heads returns the newest point of each ring. The caller holds mu.
func (t *Trail) heads() (heads []Point) {
	for ring := range rings {
		if p := *t.slot(ring, t.last); p.Index != 0 && p.Index == roundDown(ring, t.last) {
			heads = append(heads, p)
		}
	}
	return slices.Compact(heads)
}

// Points returns all points, oldest first.
func (t *Trail) Points() (all []Point) {
	t.mu.Lock()
	for ring := range t.rings {
		all = append(all, t.rings[ring][:]...)
	}
	t.mu.Unlock()
	all = slices.DeleteFunc(all, func(p Point) bool { return p.Index == 0 })
	slices.SortFunc(all, func(a, b Point) int { return cmp.Compare(a.Index, b.Index) })
	return slices.Compact(all)
}

// A Comparison covers the indexes at which two replicas both have a point.
type Comparison struct {
	Differs uint64 // the lowest at which they differ, or 0
	Agreed  uint64 // the highest at which they agree, below Differs if that is set; or 0
}

// Compare compares the trail with another replica's points, in any order.
func (t *Trail) Compare(others []Point) (c Comparison) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, other := range others {
		if own, ok := t.find(other.Index); ok && own != other && (c.Differs == 0 || other.Index < c.Differs) {
			c.Differs = other.Index
		}
	}
	for _, other := range others {
		if _, ok := t.find(other.Index); ok && (c.Differs == 0 || other.Index < c.Differs) {
			c.Agreed = max(c.Agreed, other.Index)
		}
	}
	return c
}

// find returns the point at an index. The caller holds mu.
func (t *Trail) find(index uint64) (Point, bool) {
	for ring := range rings {
		if p := *t.slot(ring, index); p.Index == index && index != 0 {
			return p, true
		}
	}
	if at := slices.IndexFunc(t.left, func(p Point) bool { return p.Index == index }); at >= 0 {
		return t.left[at], true
	}
	return Point{}, false
}
