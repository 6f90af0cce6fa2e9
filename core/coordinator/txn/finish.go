package txn

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
)

// decision is the committed outcome of a transaction whose markers are still to be written.
type decision struct {
	id               string
	producerID       int64
	epoch            int16
	bumped           bool
	commit           bool
	coordinatorEpoch int32
	partitions       []topicPartition
	at               time.Time
}

// finish writes the markers of a decision, however long that takes, and then records the
// transaction's completion. ctx ends with the leadership, and the next coordinator takes over. At
// most one finish runs for each transactional id.
func (c *Coordinator) finish(ctx context.Context, d decision) {
	c.finishing.Go(func() {
		for left := d.partitions; len(left) > 0; {
			if left = c.sendMarkers(ctx, d, left); len(left) == 0 {
				break
			}
			c.metrics.retries.Inc()
			if !sleep.For(ctx, c.cfg.RetryBackoff) {
				return
			}
		}
		c.metrics.end(d.commit)
		for {
			_, err := on(ctx, c, d.id, func(m *machine, t *coordinator.Turn, r coordinator.Reply[struct{}]) { m.complete(t, d, r) })
			if err == nil || !sleep.For(ctx, c.cfg.RetryBackoff) {
				return
			}
		}
	})
}

// sendMarkers sends a marker to the leaders of partitions, and returns the partitions that may
// not have it.
func (c *Coordinator) sendMarkers(ctx context.Context, d decision, partitions []topicPartition) (left []topicPartition) {
	img := c.images.Current()
	byLeader := map[int32][]topicPartition{}
	for _, p := range partitions {
		t, ok := img.Topic(p.topic)
		if !ok || int(p.partition) >= len(t.Partitions) {
			continue // deleted, with the transaction's records
		}
		if leader := t.Partitions[p.partition].Leader; leader >= 0 {
			byLeader[leader] = append(byLeader[leader], p)
		} else {
			left = append(left, p)
		}
	}
	var mu sync.Mutex // guards left
	var sending sync.WaitGroup
	for leader, led := range byLeader {
		sending.Go(func() {
			refused := c.sendMarkersTo(ctx, leader, d, led)
			mu.Lock()
			defer mu.Unlock()
			left = append(left, refused...)
		})
	}
	sending.Wait()
	return left
}

// sendMarkersTo sends a marker to one leader.
func (c *Coordinator) sendMarkersTo(ctx context.Context, leader int32, d decision, partitions []topicPartition) (left []topicPartition) {
	slices.SortFunc(partitions, compare)
	req := d.request(partitions)
	ctx, cancel := context.WithTimeout(ctx, c.cfg.RequestTimeout)
	defer cancel()
	var resp *kmsg.WriteTxnMarkersResponse
	if leader == c.cfg.BrokerID {
		resp = c.markers.Write(ctx, req)
	} else {
		answered, err := c.peers.Request(ctx, leader, interbroker.LaneMarkers, req)
		if err != nil {
			c.log.Debug("markers were not acknowledged", "transactional_id", d.id, "broker", leader, "error", err)
			return partitions
		}
		resp, _ = answered.(*kmsg.WriteTxnMarkersResponse)
	}
	written := map[topicPartition]bool{}
	for _, m := range resp.Markers {
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				written[topicPartition{t.Topic, p.Partition}] = c.hasMarker(d, t.Topic, p.Partition, protocol.ErrorCode(p.ErrorCode))
			}
		}
	}
	for _, p := range partitions {
		if !written[p] {
			left = append(left, p)
		}
	}
	return left
}

// hasMarker reports whether a partition has the marker, given its leader's response.
func (c *Coordinator) hasMarker(d decision, topic string, partition int32, code protocol.ErrorCode) bool {
	switch code {
	case protocol.None:
		return true
	case protocol.InvalidProducerEpoch: // the producer has moved on, so an earlier copy must have arrived
		c.log.Warn("a partition has a later producer epoch than the marker", "transactional_id", d.id,
			"producer_id", d.producerID, "epoch", d.epoch, "topic", topic, "partition", partition)
		return true
	default:
		c.log.Debug("a partition did not accept a marker", "transactional_id", d.id, "topic", topic, "partition", partition, "code", code)
		return false
	}
}

// request builds the markers for partitions, which must be sorted.
func (d *decision) request(partitions []topicPartition) *kmsg.WriteTxnMarkersRequest {
	m := kmsg.NewWriteTxnMarkersRequestMarker()
	m.ProducerID, m.ProducerEpoch, m.Committed, m.CoordinatorEpoch = d.producerID, d.epoch, d.commit, d.coordinatorEpoch
	setDecisionTime(&m.UnknownTags, d.at)
	if d.bumped {
		m.TransactionVersion = bumpingVersion
	}
	for _, p := range partitions {
		if n := len(m.Topics); n == 0 || m.Topics[n-1].Topic != p.topic {
			t := kmsg.NewWriteTxnMarkersRequestMarkerTopic()
			t.Topic = p.topic
			m.Topics = append(m.Topics, t)
		}
		last := &m.Topics[len(m.Topics)-1]
		last.Partitions = append(last.Partitions, p.partition)
	}
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Markers = append(req.Markers, m)
	return req
}
