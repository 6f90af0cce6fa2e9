package wal

import (
	"slices"
	"sync"

	"github.com/quorate/quorate/core/wal/ring"
)

// A round is what one write and one sync make durable.
type round struct {
	frames ring.Round
	ends   []commitEnd // one for each frame
	bytes  int64       // total payload size
}

// commitEnd is what a frame makes durable.
type commitEnd struct {
	log *Participant
	end int64 // -1 for a barrier
}

// roundQueue holds the rounds that wait for the disk. The newest one collects frames.
type roundQueue struct {
	rounds []*round  // oldest first; none is empty
	bytes  int64     // their total payload size
	spare  sync.Pool // of empty *round
}

// add gives a frame its place. It starts another round if the newest has at least limit bytes.
func (q *roundQueue) add(f ring.Frame, end commitEnd, limit int64) ring.Slot {
	if len(q.rounds) == 0 || q.rounds[len(q.rounds)-1].bytes >= limit {
		r, ok := q.spare.Get().(*round)
		if !ok {
			r = &round{}
		}
		q.rounds = append(q.rounds, r)
	}
	r := q.rounds[len(q.rounds)-1]
	r.ends = append(r.ends, end)
	r.bytes += int64(len(f.Payload))
	q.bytes += int64(len(f.Payload))
	return r.frames.Reserve(f)
}

// take removes the oldest round, which must exist.
func (q *roundQueue) take() *round {
	r := q.rounds[0]
	q.rounds = slices.Delete(q.rounds, 0, 1)
	q.bytes -= r.bytes
	return r
}

// recycle releases the memory of a committed round.
func (q *roundQueue) recycle(r *round) {
	r.frames.Release()
	clear(r.ends)
	r.ends, r.bytes = r.ends[:0], 0
	q.spare.Put(r)
}
