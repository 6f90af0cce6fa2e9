package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

// deletion is a record deletion that the partition's followers may not have applied yet.
type deletion struct {
	out    *kmsg.DeleteRecordsResponseTopicPartition
	p      *replica.Partition
	before int64 // offset
}

// deleteRecords answers DeleteRecords (key 21), v0 to v2, as the partitions' leader: it deletes the
// records before an offset, or all committed records for -1.
//
// The response waits until every live or electable replica has advanced its start offset, within the
// request's timeout; then LowWatermark is the lowest start offset among them.
func (a *partitionAPI) deleteRecords(ctx context.Context, _ *Session, req *kmsg.DeleteRecordsRequest) (*kmsg.DeleteRecordsResponse, error) {
	timeout := a.requestTimeout
	if req.TimeoutMillis > 0 {
		timeout = time.Duration(req.TimeoutMillis) * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	img := a.images.Current()
	resp := kmsg.NewPtrDeleteRecordsResponse()
	resp.Topics = make([]kmsg.DeleteRecordsResponseTopic, len(req.Topics))
	var waits []deletion
	for i, t := range req.Topics {
		out := &resp.Topics[i]
		out.Topic = t.Topic
		out.Partitions = make([]kmsg.DeleteRecordsResponseTopicPartition, len(t.Partitions))
		for j, in := range t.Partitions {
			part := &out.Partitions[j]
			part.Partition, part.LowWatermark = in.Partition, -1
			p, before, err := a.deleteBefore(ctx, img, t.Topic, in.Partition, in.Offset)
			if err != nil {
				part.ErrorCode, _ = verdict(a.log, "delete records", err)
				continue
			}
			waits = append(waits, deletion{part, p, before})
		}
	}
	for _, w := range waits {
		low, err := w.p.AwaitLowWatermark(ctx, w.before)
		w.out.ErrorCode, _ = verdict(a.log, "delete records", err)
		w.out.LowWatermark = low
	}
	return resp, nil
}

// deleteBefore deletes the records of a partition on this broker.
func (a *partitionAPI) deleteBefore(ctx context.Context, img *metadata.Image, name string, partition int32, offset int64) (*replica.Partition, int64, error) {
	topic, ok := img.Topic(name)
	switch {
	case settings.IsInternalTopic(name):
		return nil, -1, protocol.Errorf(protocol.InvalidTopicException, "%s is an internal topic; its records cannot be deleted", name)
	case !ok:
		return nil, -1, protocol.Errorf(protocol.UnknownTopicOrPartition, "no topic %q", name)
	}
	p, err := a.replicas.Partition(topic.ID, partition)
	if err != nil {
		return nil, -1, a.self.notHere(topic, partition, err)
	}
	before, err := p.DeleteRecords(ctx, offset)
	return p, before, err
}
