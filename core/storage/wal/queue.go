package wal

import (
	"slices"
	"sync"

	"github.com/quorate/quorate/core/storage/wal/ring"
)

// A part holds consecutive frames, which are always committed in the same round.
type part struct {
	frames ring.Part
	ends   []commitEnd // one for each frame
	bytes  int64       // total payload size
}

var spareParts sync.Pool // of empty *part

func newPart() *part {
	if p, ok := spareParts.Get().(*part); ok {
		return p
	}
	return &part{}
}

// release recycles the part and its memory.
func (p *part) release() {
	p.frames.Release()
	clear(p.ends)
	p.ends, p.bytes = p.ends[:0], 0
	spareParts.Put(p)
}

// commitEnd is what a frame makes durable.
type commitEnd struct {
	log     *Participant
	end     int64 // -1 for a barrier
	appends int

	copied, inPlace int64 // bytes of batches in the frame, or named by it; set by partQueue.add
}

// partQueue holds the parts that wait for a round. The newest one collects frames.
type partQueue struct {
	parts []*part // oldest first; none is empty
	bytes int64   // their total payload size
}

// add reserves a slot for f. A lazy append starts another part if the newest has at least limit bytes.
// Producers wait for the other frames, which keeps those rounds small anyway.
func (q *partQueue) add(f ring.Frame, end commitEnd, u urgency, limit int64) ring.Slot {
	if len(q.parts) == 0 || u == whenDue && q.parts[len(q.parts)-1].bytes >= limit {
		q.parts = append(q.parts, newPart())
	}
	p := q.parts[len(q.parts)-1]
	if f.Type == ring.InPlace {
		end.inPlace = f.RecordBytes()
	} else {
		end.copied = f.RecordBytes()
		end.log.inQueue.Add(end.copied)
	}
	p.ends = append(p.ends, end)
	p.bytes += int64(len(f.Payload))
	q.bytes += int64(len(f.Payload))
	return p.frames.Reserve(f)
}

// A round is what one write and one sync make durable.
type round struct {
	parts  []*part
	frames []*ring.Part // of each part
	count  int          // of appends
	bytes  int64        // total payload size

	copied, inPlace int64 // as in commitEnd
}

// take moves the oldest parts into the empty round r, as far as they fit in limit bytes,
// and at least one.
func (q *partQueue) take(r *round, limit int64) {
	for _, p := range q.parts {
		if len(r.parts) > 0 && r.bytes+p.bytes > limit {
			break
		}
		r.parts, r.frames = append(r.parts, p), append(r.frames, &p.frames)
		for _, e := range p.ends {
			r.count += e.appends
			r.copied += e.copied
			r.inPlace += e.inPlace
			e.log.inQueue.Add(-e.copied)
		}
		r.bytes += p.bytes
	}
	q.parts = slices.Delete(q.parts, 0, len(r.parts))
	q.bytes -= r.bytes
}

// recycle empties a committed round and releases its memory.
func (r *round) recycle() {
	for _, p := range r.parts {
		p.release()
	}
	clear(r.parts)
	clear(r.frames)
	*r = round{parts: r.parts[:0], frames: r.frames[:0]}
}
