package mirror

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/mirrorverify"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

const (
	fetchBytes    = 1 << 20
	readCommitted = 1
)

// reader reads both sides of a partition through its leader here, which spreads the work over the brokers.
type reader struct {
	cluster
	topic     string
	partition int32
	records   *atomic.Int64 // counts those read here

	id     kadm.TopicID
	leader *kgo.Broker // nil until it is looked up
}

// patiently repeats a read while a leader on either side is being replaced, or a quota withholds the records.
func (r *reader) patiently(read mirrorverify.Reader) mirrorverify.Reader {
	return func(ctx context.Context, offset int64) (page mirrors.Page, _ error) {
		ctx, cancel := context.WithTimeout(ctx, r.timeout)
		defer cancel()
		err := kafka.UntilAvailable(ctx, func() error {
			err := r.lookUp(ctx)
			if err == nil {
				page, err = read(ctx, offset)
			}
			if err == nil && page.Start <= offset && offset < page.Stable && page.Next <= offset {
				err = errNoRecords()
			}
			if err != nil {
				r.leader = nil
			}
			return err
		})
		return page, err
	}
}

func errNoRecords() error {
	return clienterror.New("the leader returned no records", kerr.OffsetNotAvailable)
}

func (r *reader) lookUp(ctx context.Context) error {
	if r.leader != nil {
		return nil
	}
	topics, err := adminclient.LookupTopics(ctx, kadm.NewClient(r.client), r.topic)
	if err != nil {
		return err
	}
	p, ok := topics[r.topic].Partitions[r.partition]
	if !ok || p.Leader < 0 {
		return clienterror.New("the partition has no leader in this cluster", kerr.LeaderNotAvailable)
	}
	r.id, r.leader = topics[r.topic].ID, r.client.Broker(int(p.Leader))
	return nil
}

func (r *reader) source(ctx context.Context, offset int64) (mirrors.Page, error) {
	page, err := mirrors.ReadSource.Do(ctx, r.leader, mirrors.Cursor{Topic: r.topic, Partition: r.partition, Offset: offset})
	return page, explain(err)
}

// here reads as any consumer would.
func (r *reader) here(ctx context.Context, offset int64) (mirrors.Page, error) {
	asked := kmsg.NewFetchRequestTopicPartition()
	asked.Partition, asked.FetchOffset, asked.PartitionMaxBytes = r.partition, offset, fetchBytes
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel = readCommitted
	req.Topics = []kmsg.FetchRequestTopic{{Topic: r.topic, TopicID: r.id, Partitions: []kmsg.FetchRequestTopicPartition{asked}}}
	resp, err := req.RequestWith(ctx, r.leader)
	switch {
	case err != nil:
		return mirrors.Page{}, explain(err)
	case resp.ErrorCode != 0:
		return mirrors.Page{}, clienterror.ExplainCode(resp.ErrorCode, nil)
	case len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1:
		return mirrors.Page{}, errNoRecords()
	}
	fetched := &resp.Topics[0].Partitions[0]
	if fetched.ErrorCode == kerr.OffsetOutOfRange.Code && fetched.LogStartOffset > offset {
		return mirrors.Page{Start: fetched.LogStartOffset}, nil
	}
	if fetched.ErrorCode != 0 {
		return mirrors.Page{}, clienterror.ExplainCode(fetched.ErrorCode, nil)
	}
	page, err := mirrors.PageOf(fetched, offset)
	r.records.Add(int64(len(page.Digests)))
	return page, err
}
