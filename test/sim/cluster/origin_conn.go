package cluster

import (
	"context"
	"errors"
	"math"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/sim/shim"
)

// The origin's groups. The second also commits on the mirror.
const (
	stayingGroup = "staying"
	movingGroup  = "moving"
)

// sources returns the configuration of a machine. o may be nil.
func (o *origin) sources(m *machine) map[string]source.Config {
	if o == nil {
		return nil
	}
	return map[string]source.Config{originName: {Refresh: 700 * time.Millisecond, Connect: func() (source.Conn, error) { return originConn{o, m}, nil }}}
}

// originConn implements source.Conn.
type originConn struct {
	*origin
	m *machine
}

func (originConn) Close() {}

func (o originConn) Request(ctx context.Context, broker int32, req kmsg.Request) (resp kmsg.Response, err error) {
	travel := func(way int) {
		sleep.For(ctx, time.Millisecond+o.c.seed.latency(10*time.Millisecond, o.m.host, int(req.Key()), way))
		shim.Yield()
	}
	travel(0)
	defer travel(1)
	if o.away.left() > 0 || ctx.Err() != nil {
		return nil, errors.Join(syscall.ECONNREFUSED, ctx.Err())
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if fetch, ok := req.(*kmsg.FetchRequest); ok {
		return o.poll(ctx, broker, fetch), nil
	}
	return o.answer(broker, req), nil
}

func (o *origin) answer(broker int32, req kmsg.Request) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		if !req.AllowAutoTopicCreation {
			return o.metadata()
		}
	case *kmsg.ListOffsetsRequest:
		return o.listOffsets(broker, req)
	case *kmsg.OffsetForLeaderEpochRequest:
		t := kmsg.OffsetForLeaderEpochResponseTopic{Topic: mirroredTopic}
		for _, p := range req.Topics[0].Partitions {
			out := kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: p.Partition, ErrorCode: o.logs[p.Partition].check(broker, p.CurrentLeaderEpoch)}
			out.LeaderEpoch, out.EndOffset = o.logs[p.Partition].epochEnd(p.LeaderEpoch)
			t.Partitions = append(t.Partitions, out)
		}
		return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{t}}
	case *kmsg.DescribeConfigsRequest:
		return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{{ResourceName: mirroredTopic, Configs: []kmsg.DescribeConfigsResponseResourceConfig{
			{Name: "cleanup.policy", Value: new("delete")},
			{Name: "retention.ms", Value: new("-1")},
			{Name: "retention.bytes", Value: new("-1")},
			{Name: "message.timestamp.type", Value: new("LogAppendTime")},
		}}}}
	case *kmsg.ListGroupsRequest:
		return &kmsg.ListGroupsResponse{Groups: []kmsg.ListGroupsResponseGroup{{Group: stayingGroup, GroupState: "Empty"}, {Group: movingGroup, GroupState: "Empty"}}}
	case *kmsg.OffsetFetchRequest:
		topics := []kmsg.OffsetFetchResponseGroupTopic{{Topic: mirroredTopic, Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: o.logs[0].committed}}}}
		return &kmsg.OffsetFetchResponse{Groups: []kmsg.OffsetFetchResponseGroup{{Group: stayingGroup, Topics: topics}, {Group: movingGroup, Topics: topics}}}
	case *kmsg.ApiVersionsRequest, *kmsg.DescribeLogDirsRequest, *kmsg.DescribeUserSCRAMCredentialsRequest:
		return req.ResponseKind()
	}
	o.c.history.violate(sourceIsOnlyRead, anyPartition, "the source got %T%+[1]v", req)
	return req.ResponseKind()
}

func (l *originLog) check(broker, epoch int32) int16 {
	switch {
	case epoch >= 0 && epoch != l.epoch:
		return int16(protocol.FencedLeaderEpoch)
	case broker != l.leader:
		return int16(protocol.NotLeaderOrFollower)
	}
	return 0
}

func (o *origin) metadata() *kmsg.MetadataResponse {
	t := kmsg.MetadataResponseTopic{Topic: new(mirroredTopic), TopicID: o.topicID, AuthorizedOperations: math.MinInt32}
	for n, l := range o.logs {
		t.Partitions = append(t.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(n), Leader: l.leader, LeaderEpoch: l.epoch, Replicas: []int32{0, 1, 2}})
	}
	return &kmsg.MetadataResponse{ClusterID: new(originName), Brokers: []kmsg.MetadataResponseBroker{{}}, Topics: []kmsg.MetadataResponseTopic{t}}
}

func (o *origin) listOffsets(broker int32, req *kmsg.ListOffsetsRequest) *kmsg.ListOffsetsResponse {
	t := kmsg.ListOffsetsResponseTopic{Topic: mirroredTopic}
	for _, p := range req.Topics[0].Partitions {
		l := o.logs[p.Partition]
		out := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Offset: l.end, ErrorCode: l.check(broker, p.CurrentLeaderEpoch)}
		if p.Timestamp == -2 {
			out.Offset = l.start
		} else if req.IsolationLevel == 1 {
			out.Offset = l.stable()
		}
		t.Partitions = append(t.Partitions, out)
	}
	return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{t}}
}

// poll releases the lock while it waits for a change.
func (o *origin) poll(ctx context.Context, broker int32, req *kmsg.FetchRequest) *kmsg.FetchResponse {
	resp, news := o.fetch(broker, req)
	if changed := o.changed; !news {
		o.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		case <-time.After(time.Duration(req.MaxWaitMillis) * time.Millisecond):
		}
		o.mu.Lock()
		resp, _ = o.fetch(broker, req)
	}
	return resp
}

func (o *origin) fetch(broker int32, req *kmsg.FetchRequest) (resp *kmsg.FetchResponse, news bool) {
	t := kmsg.FetchResponseTopic{TopicID: req.Topics[0].TopicID}
	for _, p := range req.Topics[0].Partitions {
		l := o.logs[p.Partition]
		f := l.read(p.FetchOffset, min(int(req.MaxBytes), oneOf(o.rand, 1, 300, 1<<20)))
		switch f.Partition, f.ErrorCode = p.Partition, l.check(broker, p.CurrentLeaderEpoch); {
		case t.TopicID != o.topicID:
			f.ErrorCode = int16(protocol.UnknownTopicID)
		case f.ErrorCode != 0:
		case p.FetchOffset < l.start || p.FetchOffset > l.end:
			f.ErrorCode = int16(protocol.OffsetOutOfRange)
		case len(f.RecordBatches) > 0 && o.rand.IntN(40) == 0:
			f.RecordBatches[record.Batch(f.RecordBatches).Size()-1] ^= 1 // on its way
		}
		t.Partitions, news = append(t.Partitions, f), news || f.ErrorCode != 0 || len(f.RecordBatches) > 0
	}
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{t}}, news
}
