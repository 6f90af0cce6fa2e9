package replica

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/storage/minfreespace"
	"github.com/quorate/quorate/protocol/record"
)

// A follower without room still fetches, slowly: it has to learn the log start, which frees space, and to copy markers.
const (
	declinedPause      = 500 * time.Millisecond
	declinedFetchBytes = 4 << 10
)

// shortTail is what a member of the ISR copies until its disk is exhausted. If another program fills the disks at once, the
// few records in flight must not cost a partition its ISR, which the ends of transactions need.
const shortTail = 256 << 10

// errNoRoom pauses a partition whose records the follower has declined.
var errNoRoom = errors.New("the disk is full")

// declinesFrom returns the level from which the follower declines n bytes other than markers, and false if there is none. A replica that the
// partition relies on may go below the floor, to copy what the leader accepted before it knew.
func (r *followerRole) declinesFrom(l *leadership, n int) (minfreespace.Level, bool) {
	self := r.host.cfg.BrokerID
	switch {
	case r.stopLevel() == minfreespace.Exhausted:
		return minfreespace.Exhausted, !l.inISR(self)
	case l.inISR(self) && n <= shortTail:
		return minfreespace.Exhausted, true
	case !l.inISR(self) && !l.underMinISR() && (r.host.sidelined(self) || slices.Contains(l.adding, self)):
		return minfreespace.Full, true
	}
	return minfreespace.Critical, true
}

// declining reports whether the follower has no room for records.
func (r *followerRole) declining(l *leadership) bool {
	level := r.host.space.own.Level()
	if level < minfreespace.Full {
		return false
	}
	stop, ok := r.declinesFrom(l, 1)
	return ok && level >= stop
}

// fit removes the records for which there is no room from a response, and reports whether the partition should pause.
func (r *followerRole) fit(pos position, resp *kmsg.FetchResponseTopicPartition) (pause bool) {
	l, n := r.current(), len(resp.RecordBatches)
	if l == nil || n == 0 {
		return pos.declining && resp.HighWatermark > pos.offset
	}
	stop, limited := r.declinesFrom(l, n)
	if !limited {
		r.host.space.own.Count(n)
	} else if !r.host.space.own.Admit(n, stop) {
		resp.RecordBatches = leadingMarkers(resp.RecordBatches)
	}
	return len(resp.RecordBatches) < n
}

func leadingMarkers(batches []byte) []byte {
	n := 0
	for b, err := range record.Split(batches) {
		if err != nil || !b.IsControl() {
			break
		}
		n += len(b)
	}
	return batches[:n]
}
