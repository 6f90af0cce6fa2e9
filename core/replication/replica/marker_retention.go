package replica

import (
	"math"
	"sync"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// allMarkers is the log.CleanPolicy.KeepMarkersBefore that keeps every marker.
const allMarkers = math.MaxInt64

// markerRetention decides which transaction markers compaction must keep beyond their delete horizon.
//
// A replica that has copied a transaction's records and misses its marker never ends the transaction. As
// the leader it would hold back read_committed consumers, or take the producer's next marker for the
// missing one and so expose aborted records. A coordinator that loads the log is in the same position.
// Every replica keeps the markers, because any of them may lead when the absent one returns.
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

func absenceOf(l *leadership, img *metadata.Image) (a absence) {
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

// keepBefore returns the offset before which markers must stay, given the log's current offsets.
func (m *markerRetention) keepBefore(a absence, lastStable, highWatermark, end int64) int64 {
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
		return allMarkers
	}
	return m.outage.before
}

func (m *markerRetention) addLoaders(n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.loaders += n
}

// KeepMarkers guarantees, until release is called, that a caller of ReadLocal finds the marker of every
// transaction whose batches it has read. A compaction that is already running removes only markers
// whose batches were gone before it began.
func (p *Partition) KeepMarkers() (release func()) {
	p.markers.addLoaders(1)
	return func() { p.markers.addLoaders(-1) }
}
