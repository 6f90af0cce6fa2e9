package compaction

import "github.com/quorate/quorate/protocol/record"

// A trace says what a pass has seen of a transaction whose marker is still to come.
type trace uint8

const (
	batchRead trace = 1 << iota // the log had a batch of it when the pass began
	batchKept                   // the log still has one, possibly without records
	pinned                      // see Pass.Pin
)

// Garbage is a batch that Filter is expected to remove. The zero value stands for none.
type Garbage struct {
	Offset int64
	Bytes  int
}

// Markers describes the transaction markers that a pass has left before its End.
type Markers struct {
	Kept int64
	// The markers that stay only because they have not expired: before Config.KeepMarkersBefore, and
	// from there on.
	held, recent waiting
	last         waiting // the last markers of live producers
}

// ExpiredBytes estimates the size of the markers that a pass would remove, given its
// time in milliseconds since 1970 and its Config.KeepMarkersBefore.
func (m *Markers) ExpiredBytes(now, keepBefore int64) (bytes int64) {
	for _, w := range []waiting{m.held, m.recent, m.last} {
		if now >= w.horizon && w.first >= keepBefore {
			bytes += w.bytes
		}
	}
	return bytes
}

// waiting sums up markers.
type waiting struct {
	bytes   int64
	first   int64 // the lowest offset
	horizon int64 // the latest horizon, in milliseconds since 1970
}

// add counts a marker that cannot be removed before its horizon or before notBefore.
func (w *waiting) add(marker record.Batch, notBefore int64) {
	if w.bytes == 0 {
		w.first = marker.BaseOffset()
	}
	horizon, _ := marker.DeleteHorizon()
	w.bytes, w.horizon = w.bytes+int64(len(marker)), max(w.horizon, horizon, notBefore)
}

// Survey finds each live producer's last marker. Call it in offset order for every batch of the clean
// part, unless that has no markers, and then for every batch that Collect accepts. header is as for
// Filter.
//
// It returns b or an earlier batch if that is now expected to be removed.
func (p *Pass) Survey(b record.Batch, header bool) Garbage {
	p.end = b.LastOffset() + 1
	own, marker := Garbage{Offset: b.BaseOffset()}, isMarker(b)
	if !header && (b.IsPlaceholder() && !b.IsSkip() || b.IsCopiedMarker() || marker && p.expired(b)) {
		own.Bytes = len(b)
	}
	if !marker {
		return own
	}
	p.hasMarkers = true
	if !p.live(b.ProducerID()) {
		return own
	}
	previous := p.lastMarkers[b.ProducerID()]
	p.lastMarkers[b.ProducerID()] = own
	return previous
}

// HasMarkers reports whether Survey has seen a marker.
func (p *Pass) HasMarkers() bool { return p.hasMarkers }

// Pin keeps the producer's next marker that Filter is given. It is for a transaction that something
// other than a batch records as open.
func (p *Pass) Pin(producerID int64) { p.traces[producerID] |= pinned }

// Markers describes the markers that Filter has kept so far.
func (p *Pass) Markers() Markers { return p.markers }

// filterMarker appends the marker b to dst unless it can be removed. A marker is kept whole or not at
// all, because a control batch without a record is malformed.
func (p *Pass) filterMarker(dst []byte, b record.Batch, header bool) (out []byte, kept int32, err error) {
	id := b.ProducerID()
	seen := p.traces[id]
	delete(p.traces, id)
	last := p.live(id) && p.lastMarkers[id].Offset <= b.BaseOffset()
	needed := header || last || seen&(batchKept|pinned) != 0 || p.partial
	_, hasHorizon := b.DeleteHorizon()
	out = dst
	switch {
	case !p.assignsHorizons() && !hasHorizon:
		out = append(out, b...)
		if !p.partial { // it waits for no time, so it must not make a compaction due
			p.markers.Kept++
			return out, 1, nil
		}
	case seen&batchKept == 0 && (!hasHorizon || seen&batchRead != 0):
		// The horizon counts from when this log loses the transaction's last batch. A horizon that
		// came from the leader's log may be earlier.
		if out, err = b.AppendWithHorizon(dst, p.horizon(), p.cfg.Limits); err != nil {
			return dst, 0, err
		}
	case needed || !p.expired(b):
		out = append(out, b...)
	default:
		return dst, 0, nil
	}
	p.markers.Kept++
	switch {
	case last:
		p.markers.last.add(out[len(dst):], p.now+p.cfg.ProducerExpiry.Milliseconds())
	case needed:
	case b.BaseOffset() < p.cfg.KeepMarkersBefore:
		p.markers.held.add(out[len(dst):], p.now)
	default:
		p.markers.recent.add(out[len(dst):], p.now)
	}
	return out, 1, nil
}

// expired reports whether readers have had their time to see the marker b.
func (p *Pass) expired(b record.Batch) bool {
	horizon, set := b.DeleteHorizon()
	return set && p.reached >= horizon && b.BaseOffset() >= p.cfg.KeepMarkersBefore
}

func (p *Pass) live(producerID int64) bool { return p.cfg.Live == nil || p.cfg.Live(producerID) }

// isMarker reports whether b ends a transaction. Control batches of unknown kinds are always kept.
func isMarker(b record.Batch) bool {
	_, ok, err := b.Marker()
	return ok && err == nil
}
