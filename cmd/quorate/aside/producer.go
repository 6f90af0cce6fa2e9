package aside

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient/clienterror"
)

const (
	// roundBytes is the size of the records that are sent together. It is well below the default of max.message.bytes.
	roundBytes = 256 << 10
	// recordOverhead is more than a record or a header needs besides its content.
	recordOverhead = 32
	// maxBatch admits the largest record that a topic can store.
	maxBatch = 100 << 20
)

// producer appends records to one partition, a round at a time, so that a failure leaves a prefix.
type producer struct {
	target
	client   *kgo.Client
	refusals *kafka.Refusals

	round []*kgo.Record
	bytes int
	end   int64 // the original offset after the round

	acked  int64
	resume int64 // the original offset after the last acknowledged round
}

func newProducer(ctx context.Context, conn *kafka.Connection, topic string, partition int32) (*producer, error) {
	to := target{conn: conn, topic: topic, partition: partition}
	err := conn.Admin(ctx, func(ctx context.Context, adm *kadm.Client) error {
		topics, err := adm.ListTopicsWithInternal(ctx, topic)
		if err == nil {
			err = topics.Error()
		}
		if err != nil {
			return clienterror.Of("produce to "+topic, err)
		}
		if _, ok := topics[topic].Partitions[partition]; !ok {
			return fmt.Errorf("topic %s has no partition %d; choose another with --partition", topic, partition)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	client, refusals, err := conn.NewProducer(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing(),
		kgo.ProducerBatchMaxBytes(maxBatch), kgo.BrokerMaxWriteBytes(2*maxBatch))
	return &producer{target: to, client: client, refusals: refusals}, err
}

// sizeOf returns at least the size of a record in a batch.
func sizeOf(r *kgo.Record) int {
	size := recordOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += recordOverhead + len(h.Key) + len(h.Value)
	}
	return size
}

func (p *producer) add(ctx context.Context, r *kgo.Record) error {
	size := sizeOf(r)
	if p.bytes+size > roundBytes {
		if err := p.flush(ctx); err != nil {
			return err
		}
	}
	p.round = append(p.round, &kgo.Record{Topic: p.topic, Partition: p.partition, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp})
	p.bytes, p.end = p.bytes+size, r.Offset+1
	return nil
}

func (p *producer) flush(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, p.conn.Timeout)
	defer cancel()
	var first kgo.FirstErrPromise
	for _, r := range p.round {
		p.client.Produce(ctx, r, first.Promise())
	}
	err := p.client.Flush(ctx)
	if err == nil {
		err = first.Err()
	}
	if err != nil {
		return clienterror.Of("produce to "+p.topic, p.refusals.WithReason(err))
	}
	p.acked, p.resume = p.acked+int64(len(p.round)), p.end
	p.round, p.bytes = nil, 0
	return nil
}
