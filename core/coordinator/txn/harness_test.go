package txn

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/coordinator/coordinatortest"
	"github.com/quorate/quorate/protocol"
)

type images struct{ atomic.Pointer[metadata.Image] }

func (i *images) Current() *metadata.Image { return i.Load() }

func (i *images) apply(t *testing.T, records ...metadata.Record) {
	t.Helper()
	old := i.Load()
	if old == nil {
		old = metadata.Empty()
	}
	d := metadata.NewDelta(old)
	for _, rec := range records {
		if err := d.Replay(rec); err != nil {
			t.Fatalf("apply %+v: %v", rec, err)
		}
	}
	i.Store(d.Image(old.Index+1, 1, consensus.Gate{}))
}

func topicRecords(id byte, name string, partitions int32) []metadata.Record {
	uuid := metadata.UUID{id}
	records := []metadata.Record{metadata.TopicRecord{Name: name, ID: uuid}}
	for p := range partitions {
		records = append(records, metadata.PartitionRecord{TopicID: uuid, Partition: p, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1})
	}
	return records
}

type source struct{ *coordinatortest.Topic }

func (s source) Partition(p int32) (coordinator.Partition, error) { return s.Partitions[p], nil }

// markerLog stands in for the partitions and records their markers in order.
type markerLog struct {
	mu      sync.Mutex
	written []kmsg.WriteTxnMarkersRequestMarker
	code    protocol.ErrorCode // if set, every partition rejects its marker with this code
}

func (l *markerLog) Write(_ context.Context, req *kmsg.WriteTxnMarkersRequest) *kmsg.WriteTxnMarkersResponse {
	l.mu.Lock()
	defer l.mu.Unlock()
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	for _, m := range req.Markers {
		if l.code == protocol.None {
			l.written = append(l.written, m)
		}
		out := kmsg.NewWriteTxnMarkersResponseMarker()
		for _, t := range m.Topics {
			ot := kmsg.NewWriteTxnMarkersResponseMarkerTopic()
			ot.Topic = t.Topic
			for _, p := range t.Partitions {
				op := kmsg.NewWriteTxnMarkersResponseMarkerTopicPartition()
				op.Partition, op.ErrorCode = p, int16(l.code)
				ot.Partitions = append(ot.Partitions, op)
			}
			out.Topics = append(out.Topics, ot)
		}
		resp.Markers = append(resp.Markers, out)
	}
	return resp
}

func (l *markerLog) refuse(code protocol.ErrorCode) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.code = code
}

func (l *markerLog) take() []kmsg.WriteTxnMarkersRequestMarker {
	l.mu.Lock()
	defer l.mu.Unlock()
	written := l.written
	l.written = nil
	return written
}

// broker is a coordinator in a synctest bubble. It leads the only partition of __transaction_state
// and all three partitions of "orders".
type broker struct {
	*Coordinator
	t       *testing.T
	topic   *coordinatortest.Topic
	log     *coordinatortest.Log
	images  *images
	markers *markerLog
	nextID  atomic.Int64
}

// scenario runs f in a bubble.
func scenario(t *testing.T, f func(t *testing.T, b *broker), change ...func(*Config)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { f(t, start(t, change...)) })
}

func start(t *testing.T, change ...func(*Config)) *broker {
	t.Helper()
	cfg := DefaultConfig()
	cfg.BrokerID = 1
	for _, f := range change {
		f(&cfg)
	}
	if err := cfg.Validate(); err != nil {
		t.Fatal(err)
	}
	imgs := &images{}
	imgs.apply(t, slices.Concat(topicRecords(9, StateTopic, 1), topicRecords(1, "orders", 3))...)
	topic := coordinatortest.NewTopic(1)
	b := &broker{t: t, topic: topic, log: topic.Partitions[0], images: imgs, markers: &markerLog{}}
	b.nextID.Store(1000)
	newID := func(context.Context) (int64, error) { return b.nextID.Add(1), nil }
	b.Coordinator = newCoordinator(cfg, imgs, source{topic}, nil, b.markers, newID, slog.New(slog.DiscardHandler), newMetrics(nil))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- b.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	topic.Lead(0)
	synctest.Wait()
	return b
}

// failover moves the leadership away and back, so that all state is reloaded from the log.
func (b *broker) failover() {
	b.topic.Depose(0)
	synctest.Wait()
	b.topic.Lead(0)
	synctest.Wait()
}

// client is a transactional producer as the coordinator sees it.
type client struct {
	b     *broker
	id    string
	pid   int64
	epoch int16
	// bumps is set for a KIP-890 client.
	bumps bool
}

func (b *broker) client(id string, bumps bool) *client {
	return &client{b: b, id: id, pid: none, epoch: none, bumps: bumps}
}

func (c *client) init() protocol.ErrorCode {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version, req.TransactionalID, req.TransactionTimeoutMillis = 5, &c.id, 60_000
	req.ProducerID, req.ProducerEpoch = c.pid, c.epoch
	resp := c.b.InitProducerID(c.b.t.Context(), req)
	if resp.ErrorCode == 0 {
		c.pid, c.epoch = resp.ProducerID, resp.ProducerEpoch
	}
	return protocol.ErrorCode(resp.ErrorCode)
}

func (c *client) add(partitions ...int32) protocol.ErrorCode {
	if c.bumps {
		for _, p := range partitions {
			if _, err := c.verify(p, true); err != nil {
				return protocol.CodeOf(err)
			}
		}
		return protocol.None
	}
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch = 3, c.id, c.pid, c.epoch
	t := kmsg.NewAddPartitionsToTxnRequestTopic()
	t.Topic, t.Partitions = "orders", partitions
	req.Topics = append(req.Topics, t)
	return protocol.ErrorCode(c.b.AddPartitionsToTxn(c.b.t.Context(), req).Topics[0].Partitions[0].ErrorCode)
}

func (c *client) verify(partition int32, add bool) (any, error) {
	return c.b.Verify(c.b.t.Context(), Member{TransactionalID: c.id, ProducerID: c.pid, ProducerEpoch: c.epoch, Topic: "orders", Partition: partition, Add: add})
}

func (c *client) end(commit bool) protocol.ErrorCode {
	req := kmsg.NewPtrEndTxnRequest()
	req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = 4, c.id, c.pid, c.epoch, commit
	if c.bumps {
		req.Version = 5
	}
	resp := c.b.EndTxn(c.b.t.Context(), req)
	if resp.ErrorCode == 0 && c.bumps {
		c.pid, c.epoch = resp.ProducerID, resp.ProducerEpoch
	}
	return protocol.ErrorCode(resp.ErrorCode)
}

func (b *broker) state(id string) string {
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{id}
	return b.DescribeTransactions(b.t.Context(), req).TransactionStates[0].State
}

func want(t *testing.T, what string, got, want protocol.ErrorCode) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// wantMarkers checks the markers written since the last call.
func (b *broker) wantMarkers(what string, commit bool, epoch int16, partitions ...int32) {
	b.t.Helper()
	synctest.Wait()
	got := b.markers.take()
	if len(got) != 1 || got[0].Committed != commit || got[0].ProducerEpoch != epoch || !slices.Equal(got[0].Topics[0].Partitions, partitions) {
		b.t.Errorf("%s: got markers %+v, want one with epoch %d, commit %v, for partitions %v", what, got, epoch, commit, partitions)
	}
}

// begin returns a new producer with an open transaction on the given partitions of "orders".
func (b *broker) begin(id string, bumps bool, partitions ...int32) *client {
	b.t.Helper()
	c := b.client(id, bumps)
	want(b.t, "init", c.init(), protocol.None)
	want(b.t, "add", c.add(partitions...), protocol.None)
	return c
}

func (b *broker) wantState(id, want string) {
	b.t.Helper()
	synctest.Wait()
	if got := b.state(id); got != want {
		b.t.Errorf("%s is in state %q, want %q", id, got, want)
	}
}
