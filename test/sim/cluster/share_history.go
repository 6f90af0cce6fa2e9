package cluster

import (
	"fmt"
	"sync"
	"time"
)

// delivery is one record, as a worker has received it.
type delivery struct {
	partition       int32
	offset          int64
	count           int16
	asked, received time.Time
}

func (d delivery) String() string {
	return fmt.Sprintf("delivery %d of offset %d in partition %d", d.count, d.offset, d.partition)
}

// job is what the workers have observed of one record.
type job struct {
	deliveries []delivery
	processed  bool      // a worker has tried to accept or reject it
	final      int16     // the delivery for which a broker has confirmed that, or 0
	confirmed  time.Time // when the confirmation arrived
}

// shareHistory checks what the share group's workers observe.
type shareHistory struct {
	history *history
	limit   int16 // of deliveries

	mu   sync.Mutex
	jobs [partitions][]job // by offset
}

// job returns a record's entry. The caller holds mu.
func (h *shareHistory) job(p int32, offset int64) *job {
	for int64(len(h.jobs[p])) <= offset {
		h.jobs[p] = append(h.jobs[p], job{})
	}
	return &h.jobs[p][offset]
}

// delivered records a delivery. A response may be late, so it is ordered only after what preceded its request.
func (h *shareHistory) delivered(d delivery) {
	h.mu.Lock()
	defer h.mu.Unlock()
	j := h.job(d.partition, d.offset)
	if j.final > 0 && (d.asked.After(j.confirmed) || d.count > j.final) {
		h.history.violate(acceptedStaysDone, d.partition, "%v arrives although delivery %d was accepted or rejected", d, j.final)
	}
	if d.count < 1 || d.count > h.limit {
		h.history.violate(deliveryCountsGrow, d.partition, "%v arrives although the limit is %d", d, h.limit)
	}
	for _, other := range j.deliveries {
		if d.count == other.count || d.count < other.count && d.asked.After(other.received) {
			h.history.violate(deliveryCountsGrow, d.partition, "%v follows delivery %d", d, other.count)
		}
	}
	j.deliveries = append(j.deliveries, d)
}

// processed records that a worker is about to accept or reject a delivery.
func (h *shareHistory) processed(d delivery) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.job(d.partition, d.offset).processed = true
}

// confirmed records that a broker has answered the acceptance or rejection of a delivery without an error.
func (h *shareHistory) confirmed(d delivery) {
	h.mu.Lock()
	defer h.mu.Unlock()
	j := h.job(d.partition, d.offset)
	for _, other := range j.deliveries {
		if other.count > d.count {
			h.history.violate(locksAreExclusive, d.partition, "%v is accepted or rejected although delivery %d has replaced it", d, other.count)
		}
	}
	j.final, j.confirmed = d.count, time.Now()
}

// checkProgress fails unless the group's start offset is past every promised record, and has skipped none. All clients
// must have stopped.
func (h *shareHistory) checkProgress(p int32, start, lag int64) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	// Lost responses can use up a low limit, unseen by any worker.
	for offset := int64(0); offset < start && h.limit == highDeliveryLimit; offset++ {
		if j := h.job(p, offset); !j.processed {
			h.history.violate(everyRecordIsDelivered, p, "the share group has passed offset %d of partition %d, which no worker has accepted or rejected after %d deliveries", offset, p, len(j.deliveries))
		}
	}
	var end int64
	for offset := range h.history.partitions[p].promises {
		end = max(end, offset+1)
	}
	if start < end || lag != 0 {
		return &violation{everyRecordIsDelivered, p, fmt.Sprintf("the share group stays at offset %d of partition %d with a lag of %d, and %d records were promised", start, p, lag, end)}
	}
	return nil
}
