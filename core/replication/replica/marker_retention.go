package replica

import (
	"math"
	"sync"
)

// allMarkers is the log.CleanPolicy.KeepMarkersBefore that keeps every marker.
const allMarkers = math.MaxInt64

// markerRetention decides which tombstones and transaction markers compaction must keep beyond their delete horizon.
//
// A replica that has copied a key's value and misses its tombstone keeps the key. One that has copied a transaction's
// records and misses its marker never ends the transaction. As the leader it would hold back read_committed consumers,
// or take the producer's next marker for the missing one and so expose aborted records. A coordinator that loads the log
// is in the same position. Every replica keeps them, because any of them may lead when the absent one returns.
//
// That protects a replica that had all records when it left the ISR. See mayMissTombstone for the others.
type markerRetention struct {
	mu      sync.Mutex
	loaders int
	outage  outage
}

// An outage is a period in which the replicas outside the ISR are all down, so that they copy nothing.
// They can only need the markers of transactions that began before it.
type outage struct {
	brokers int64 // see absence.brokers; 0 if there is no outage
	end     int64 // the log end offset when the outage was noticed
	before  int64 // all transactions that began before end have their markers before this offset
}

// absence describes the replicas outside the ISR.
type absence struct {
	fetching bool  // one of them may be copying the log, at any offset
	brokers  int64 // changes when one of them restarts; 0 if there are none
}

// absence returns the present one. Call it after loading the offset up to which the log is compacted: a replica that
// leaves the ISR later has the records before that.
func (r *localReplica) absence() (a absence) {
	l, img := r.leadership.Load(), r.host.images.Current()
	if l == nil {
		return absence{fetching: true}
	}
	// Such a broker may have stale metadata, whose ISR says nothing.
	status := r.host.vitals.Status()
	a.fetching = len(l.replicas) > 1 && (status.Lost != "" || status.Sidelined != "")
	for _, id := range l.replicas {
		if l.inISR(id) {
			continue
		}
		a.brokers++
		if b, ok := img.Broker(id); ok {
			a.brokers += b.Epoch
			a.fetching = a.fetching || !b.Fenced
		}
	}
	return a
}

// keep returns the offset before which markers must stay, given the log's current offsets, and whether tombstones must.
// An outage spares no tombstone, because a new one may delete any old key.
func (m *markerRetention) keep(a absence, lastStable, highWatermark, end int64) (markersBefore int64, tombstones bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch o := &m.outage; {
	case a.fetching || a.brokers == 0:
		*o = outage{}
	case a.brokers != o.brokers:
		*o = outage{brokers: a.brokers, end: end, before: allMarkers}
	case o.before == allMarkers && lastStable >= o.end:
		o.before = highWatermark
	}
	if a.fetching || m.loaders > 0 {
		return allMarkers, true
	}
	return m.outage.before, a.brokers != 0
}

func (m *markerRetention) addLoaders(n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.loaders += n
}

// KeepMarkers guarantees, until release is called, that a caller of ReadLocal finds the marker of every
// transaction whose batches it has read, and the tombstone of every value. A compaction that is already running
// removes only those whose records were gone before it began.
func (p *Partition) KeepMarkers() (release func()) {
	p.markers.addLoaders(1)
	return func() { p.markers.addLoaders(-1) }
}
