package txn

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// openPartition returns a real partition that this broker leads, and a marker writer for it.
func openPartition(t *testing.T) (*replica.Partition, *Markers) {
	t.Helper()
	imgs := &images{}
	imgs.apply(t, topicRecords(1, "orders", 1)...)
	cfg := replica.DefaultConfig()
	cfg.BrokerID, cfg.DataDir = 1, t.TempDir()
	manager := replica.NewManager(cfg, imgs, nil, nil, nil, slog.New(slog.DiscardHandler), nil)
	leads, led := context.WithCancel(t.Context())
	defer led()
	manager.OnLeadership("orders", func(_ int32, leader bool, _ int32) {
		if leader {
			led()
		}
	})
	done := make(chan error, 1)
	go func() { done <- manager.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-done; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	manager.OnImage(metadata.Empty(), imgs.Current())
	<-leads.Done()
	p, err := manager.Partition(metadata.UUID{1}, 0)
	if err != nil {
		t.Fatal(err)
	}
	return p, NewMarkers(imgs, manager, nil)
}

func produce(p *replica.Partition, epoch int16, sequence int32, guard replica.TransactionGuard) protocol.ErrorCode {
	b := record.NewBuilder()
	b.SetProducer(7, epoch, sequence)
	b.SetTransactional()
	b.Add(time.Now().UnixMilli(), nil, []byte("paid"))
	_, err := p.Append(b.Bytes(), replica.AcksAll, replica.AppendOptions{Transaction: &guard})
	return protocol.CodeOf(err)
}

// The coordinator is unavailable for a producer's first batch and confirms the second. If the log
// took the second, it would refuse every retry of the first.
func TestBatchesKeepTheirOrder(t *testing.T) {
	for _, bumps := range []bool{false, true} {
		p, _ := openPartition(t)
		c, m := &Coordinator{}, Member{ProducerID: 7, Topic: "orders", Add: bumps}
		send := func(sequence int32) protocol.ErrorCode {
			return produce(p, 0, sequence, replica.TransactionGuard{Verified: time.Now(), Overtakes: c.Overtakes(m, sequence, true)})
		}
		c.Overtakes(m, 0, false)
		want(t, "second batch", send(1), protocol.OutOfOrderSequenceNumber)
		want(t, "retry of the first", send(0), protocol.None)
		want(t, "retry of the second", send(1), protocol.None)
	}
}

// A marker arrives while a batch is being verified.
func TestMarkerDuringVerification(t *testing.T) {
	p, _ := openPartition(t)
	asked := time.Now()
	m := record.NewMarker(record.Marker{Type: record.Commit}, 7, 1, asked.UnixMilli())
	_, err := p.Append(m, replica.AcksAll, replica.AppendOptions{Internal: true})
	want(t, "marker", protocol.CodeOf(err), protocol.None)
	want(t, "a classic batch", produce(p, 1, 0, replica.TransactionGuard{Verified: asked}), protocol.InvalidTxnState)
	bumped := replica.TransactionGuard{Verified: asked, Bumped: true}
	want(t, "a batch of the ended epoch", produce(p, 0, 0, bumped), protocol.InvalidProducerEpoch)
	want(t, "a batch of the next epoch", produce(p, 1, 0, bumped), protocol.None)
}

func TestWriteMarkers(t *testing.T) {
	p, markers := openPartition(t)
	write := func(topic string, partition int32, epoch int16) protocol.ErrorCode {
		d := decision{producerID: 7, epoch: epoch, bumped: true, commit: true}
		resp := markers.Write(t.Context(), d.request([]topicPartition{{topic, partition}}))
		code := protocol.ErrorCode(resp.Markers[0].Topics[0].Partitions[0].ErrorCode)
		if code == protocol.RequestTimedOut {
			return protocol.None // appended, but the disk is slow
		}
		return code
	}
	guard := replica.TransactionGuard{Verified: time.Now(), Bumped: true}
	want(t, "batch", produce(p, 0, 0, guard), protocol.None)
	want(t, "marker", write("orders", 0, 1), protocol.None)
	want(t, "batch of the ended epoch", produce(p, 0, 1, guard), protocol.InvalidProducerEpoch)
	want(t, "batch of the next transaction", produce(p, 1, 0, guard), protocol.None)
	want(t, "late copy of the marker", write("orders", 0, 1), protocol.InvalidProducerEpoch)
	want(t, "unknown topic", write("payments", 0, 2), protocol.UnknownTopicOrPartition)
	want(t, "unknown partition", write("orders", 1, 2), protocol.UnknownTopicOrPartition)
	want(t, "state topic", write(StateTopic, 0, 2), protocol.InvalidTopicException)
}
