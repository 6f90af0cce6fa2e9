package protocol

// largestPiece is the maximum number of elements in a piece.
const largestPiece = 256

// Pieces is a list that grows without being copied, so that it uses only the memory requested, and
// pointers to its elements stay valid.
type Pieces[T any] struct {
	full [][]T
	last []T
}

// Len returns the number of elements.
func (l *Pieces[T]) Len() int {
	n := len(l.last)
	for _, piece := range l.full {
		n += len(piece)
	}
	return n
}

// Next returns the capacity of the next piece, at least one, given an estimate of the remaining
// elements. It returns zero while there is still room.
func (l *Pieces[T]) Next(toCome int) int {
	if len(l.last) < cap(l.last) {
		return 0
	}
	return min(max(toCome, l.Len(), 1), largestPiece)
}

// Grow reserves a piece of n elements. It does nothing if n is 0.
func (l *Pieces[T]) Grow(n int) {
	if n == 0 {
		return
	}
	if len(l.last) > 0 {
		l.full = append(l.full, l.last)
	}
	l.last = make([]T, 0, n)
}

// Add appends an element. There must be room for it: see Next.
func (l *Pieces[T]) Add(v T) *T {
	l.last = append(l.last, v)
	return &l.last[len(l.last)-1]
}

// All yields the elements in order.
func (l *Pieces[T]) All(yield func(*T) bool) {
	for i := range len(l.full) + 1 {
		piece := l.last
		if i < len(l.full) {
			piece = l.full[i]
		}
		for j := range piece {
			if !yield(&piece[j]) {
				return
			}
		}
	}
}
