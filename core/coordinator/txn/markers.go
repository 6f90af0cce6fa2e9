package txn

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// marker is the end of a producer's transaction for one partition.
type marker struct {
	record.Marker
	producerID    int64
	producerEpoch int16
	decided       time.Time
	guard         replica.TransactionGuard
	leaderEpoch   *int32 // if not nil, the only epoch in which it may be appended
}

// Offsets is a topic whose partitions have a coordinator, which alone may write to them.
type Offsets interface {
	// EndTransaction writes a marker, and returns once it is committed.
	EndTransaction(ctx context.Context, partition int32, producerID int64, epoch int16, m record.Marker, guard replica.TransactionGuard) error
}

// ackTimeout is how long a marker may take to be replicated. It is short because later requests
// wait for the response; the coordinator asks again.
const ackTimeout = 2 * time.Second

// Markers writes transaction markers into the partitions that this broker leads.
type Markers struct {
	images   metadata.Images
	replicas *replica.Manager
	offsets  map[string]Offsets
}

// NewMarkers returns a writer. offsets lists the topics that it must not write to directly.
func NewMarkers(images metadata.Images, replicas *replica.Manager, offsets map[string]Offsets) *Markers {
	return &Markers{images: images, replicas: replicas, offsets: offsets}
}

// Write answers WriteTxnMarkers (key 27), v1 and v2, once the markers are committed. It
// appends all markers before waiting for any.
//
//	v2  markers that begin an epoch are distinguished from late copies (KIP-1228)
func (w *Markers) Write(ctx context.Context, req *kmsg.WriteTxnMarkersRequest) *kmsg.WriteTxnMarkersResponse {
	ctx, cancel := context.WithTimeout(ctx, ackTimeout)
	defer cancel()
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	var waits []func()
	for _, rm := range req.Markers {
		m := marker{
			Type: record.Abort, CoordinatorEpoch: rm.CoordinatorEpoch,
			producerID: rm.ProducerID, producerEpoch: rm.ProducerEpoch, decided: decisionTime(&rm.UnknownTags, w.replicas.Clock().Now()),
			guard: replica.TransactionGuard{Bumped: rm.TransactionVersion >= bumpingVersion},
		}
		if rm.Committed {
			m.Type = record.Commit
		}
		out := kmsg.NewWriteTxnMarkersResponseMarker()
		out.ProducerID = rm.ProducerID
		for _, rt := range rm.Topics {
			t := kmsg.NewWriteTxnMarkersResponseMarkerTopic()
			t.Topic = rt.Topic
			t.Partitions = make([]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(rt.Partitions))
			for i, partition := range rt.Partitions {
				p := &t.Partitions[i]
				p.Partition = partition
				wait := w.begin(ctx, rt.Topic, partition, m)
				waits = append(waits, func() { p.ErrorCode = int16(protocol.CodeOf(wait())) })
			}
			out.Topics = append(out.Topics, t)
		}
		resp.Markers = append(resp.Markers, out)
	}
	for _, wait := range waits {
		wait()
	}
	return resp
}

// OpenTransactions implements Partitions.
func (w *Markers) OpenTransactions() []replica.OpenTransaction { return w.replicas.OpenTransactions() }

// Abort implements Partitions. Like an abort after a timeout, it begins a new epoch. A producer that is still alive could
// otherwise continue in this partition, and commit the rest of its transaction.
func (w *Markers) Abort(ctx context.Context, x replica.OpenTransaction) error {
	wait := w.begin(ctx, x.Topic, x.Partition, marker{
		Type: record.Abort, CoordinatorEpoch: max(0, x.CoordinatorEpoch),
		producerID: x.ProducerID, producerEpoch: min(x.ProducerEpoch, lastEpoch) + 1, decided: w.replicas.Clock().Now(),
		guard: replica.TransactionGuard{Bumped: true, Only: &x.First}, leaderEpoch: &x.LeaderEpoch,
	})
	return wait()
}

// begin appends a marker and returns a function that waits until it is committed.
func (w *Markers) begin(ctx context.Context, topic string, partition int32, m marker) (wait func() error) {
	failed := func(err error) func() error { return func() error { return err } }
	if topic == StateTopic {
		return failed(protocol.Errorf(protocol.InvalidTopicException, "%s cannot be part of a transaction", topic))
	}
	if o, ok := w.offsets[topic]; ok {
		return func() error {
			return o.EndTransaction(ctx, partition, m.producerID, m.producerEpoch, m.Marker, m.guard)
		}
	}
	t, ok := w.images.Current().Topic(topic)
	if !ok {
		return failed(protocol.Errorf(protocol.UnknownTopicOrPartition, "no topic %q", topic))
	}
	p, err := w.replicas.Partition(t.ID, partition)
	if err != nil {
		return failed(err)
	}
	batch := record.NewMarker(m.Marker, m.producerID, m.producerEpoch, m.decided.UnixMilli())
	deadline, _ := ctx.Deadline()
	a, err := p.Append(batch, replica.AcksAll, replica.AppendOptions{Internal: true, LeaderEpoch: m.leaderEpoch, Transaction: &m.guard, Deadline: deadline})
	if err != nil {
		return failed(err)
	}
	return func() error { return p.AwaitAcks(ctx, a, replica.AcksAll) }
}
