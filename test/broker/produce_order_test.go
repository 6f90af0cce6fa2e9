package broker_test

import (
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// sequencedProducer sends single records to the topic orders, on one connection.
type sequencedProducer struct {
	t    *testing.T
	conn net.Conn
}

func newSequencedProducer(t *testing.T, addr string) sequencedProducer {
	t.Helper()
	conn, err := net.DialTimeout("tcp", addr, time.Minute)
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, conn.Close()) })
	return sequencedProducer{t, conn}
}

// want sends the records with these sequence numbers, and expects the same answer to each.
func (p sequencedProducer) want(code protocol.ErrorCode, sequences ...int32) {
	p.t.Helper()
	for _, sequence := range sequences {
		p.wantFor(code, sequencedBatch(sequence, 1))
	}
}

func (p sequencedProducer) wantFor(code protocol.ErrorCode, batch record.Batch) {
	p.t.Helper()
	resp := exchangeOn(p.t, p.conn, produce("orders", 0, -1, batch)).(*kmsg.ProduceResponse)
	if got := protocol.ErrorCode(resp.Topics[0].Partitions[0].ErrorCode); got != code {
		p.t.Fatalf("sequence %d: got %s, want %s", batch.BaseSequence(), got, code)
	}
}

// sequencedBatch returns a batch with one record, whose value has the given size.
func sequencedBatch(sequence int32, size int) record.Batch {
	b := record.NewBuilder()
	b.SetProducer(77, 0, sequence)
	b.Add(time.Now().UnixMilli(), nil, make([]byte, size))
	return b.Bytes()
}

// Java's producer splits a batch that is too large, and repeats one that has arrived damaged.
func TestNoBatchOvertakesAFaultyOne(t *testing.T) {
	damaged := sequencedBatch(0, 1)
	damaged[len(damaged)-2]++
	for code, first := range map[protocol.ErrorCode]record.Batch{protocol.MessageTooLarge: sequencedBatch(0, 2<<20), protocol.CorruptMessage: damaged} {
		b := startBroker(t, nil)
		_, err := kadm.NewClient(b.client(t)).CreateTopic(within(t, time.Minute), 1, 1, nil, "orders")
		must.NoError(t, err)
		p := newSequencedProducer(t, b.addr)
		p.wantFor(code, first)
		p.want(protocol.NotEnoughReplicas, 1, 2)
		p.want(protocol.None, 0, 1, 2)
	}
}

// A request for countless partitions must not make the broker forget other producers' refusals.
func TestAMalformedRequestDisplacesNoRefusal(t *testing.T) {
	b := startBroker(t, nil)
	p := newSequencedProducer(t, b.addr)
	p.want(protocol.UnknownTopicOrPartition, 0)
	for range 20 {
		flood := newSequencedProducer(t, b.addr)
		exchangeOn(t, flood.conn, manyPartitions("missing", 40_000, make([]byte, record.HeaderSize)))
	}
	_, err := kadm.NewClient(b.client(t)).CreateTopic(within(t, time.Minute), 1, 1, nil, "orders")
	must.NoError(t, err)
	p.want(protocol.UnknownTopicOrPartition, 1)
}

// The topic appears between two batches. A producer that does not start at 0 has been idle, or comes from another cluster.
func TestNoBatchOvertakesAProducersFirst(t *testing.T) {
	for _, first := range []int32{0, 40} {
		b := startBroker(t, nil)
		p := newSequencedProducer(t, b.addr)
		p.want(protocol.UnknownTopicOrPartition, first)
		_, err := kadm.NewClient(b.client(t)).CreateTopic(within(t, time.Minute), 1, 1, nil, "orders")
		must.NoError(t, err)
		p.want(protocol.UnknownTopicOrPartition, first+1, first+2)
		p.want(protocol.None, first, first+1, first+2)
	}
}

// The log learns of the producer after the refusal, like that of a broker which has just been elected.
func TestABatchBehindARefusedOneIsNotOutOfOrder(t *testing.T) {
	b := startBroker(t, nil)
	retrying, givingUp, other := newSequencedProducer(t, b.addr), newSequencedProducer(t, b.addr), newSequencedProducer(t, b.addr)
	retrying.want(protocol.UnknownTopicOrPartition, 1)
	givingUp.want(protocol.UnknownTopicOrPartition, 4)
	_, err := kadm.NewClient(b.client(t)).CreateTopic(within(t, time.Minute), 1, 1, nil, "orders")
	must.NoError(t, err)
	other.want(protocol.None, 0)

	retrying.want(protocol.UnknownTopicOrPartition, 2, 3)
	other.want(protocol.OutOfOrderSequenceNumber, 2)
	retrying.want(protocol.None, 1, 2, 3)

	// A real gap shows with the next retry.
	givingUp.want(protocol.UnknownTopicOrPartition, 5)
	givingUp.want(protocol.OutOfOrderSequenceNumber, 5)
}
