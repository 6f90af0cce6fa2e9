package cluster

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	shareGroup   = "workers"
	workers      = 3
	lockDuration = time.Second

	// Records often reach the low limit. No run has enough faults for the high one.
	lowDeliveryLimit, highDeliveryLimit int16 = 3, 25
)

// addShares lets a share group work on the topic.
func (p *plan) addShares(r *rand.Rand) {
	p.deliveryLimit = oneOf(r, lowDeliveryLimit, highDeliveryLimit, highDeliveryLimit, highDeliveryLimit)
	p.settings["group.share.delivery.count.limit"] = fmt.Sprint(p.deliveryLimit)
	p.settings["group.share.max.delivery.count.limit"] = fmt.Sprint(highDeliveryLimit)
	p.settings["group.share.record.lock.duration.ms"] = fmt.Sprint(lockDuration.Milliseconds())
	p.settings["group.share.min.record.lock.duration.ms"] = fmt.Sprint(lockDuration.Milliseconds())
}

func (p plan) hasShares() bool { return p.deliveryLimit > 0 }

// createShareGroup makes the group begin at the first record. The offsets topic has one partition, so all groups have
// the same coordinator.
func (o operator) createShareGroup(ctx context.Context) error {
	coordinator, err := o.findCoordinator(ctx)
	if err != nil {
		return err
	}
	t := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: topic}
	for p := range int32(partitions) {
		t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: p})
	}
	req := &kmsg.AlterShareGroupOffsetsRequest{GroupID: shareGroup, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{t}}
	resp, err := call[*kmsg.AlterShareGroupOffsetsResponse](ctx, o.client, coordinator, 0, req)
	if err := cmp.Or(err, errorOf(resp.ErrorCode)); err != nil {
		return err
	}
	for _, p := range resp.Topics[0].Partitions {
		err = cmp.Or(err, errorOf(p.ErrorCode))
	}
	return err
}

// drainShareGroup accepts the records that the workers have left, and fails until the group has finished them all.
func (o operator) drainShareGroup(ctx context.Context) error {
	coordinator, err := o.findCoordinator(ctx)
	if err != nil {
		return err
	}
	t := kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: topic}
	for p := range int32(partitions) {
		t.Partitions = append(t.Partitions, p)
		if err := (&worker{client: o.client}).drain(ctx, p); err != nil {
			return err
		}
	}
	resp, err := call[*kmsg.DescribeShareGroupOffsetsResponse](ctx, o.client, coordinator, 1, &kmsg.DescribeShareGroupOffsetsRequest{
		Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: shareGroup, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{t}}},
	})
	if err != nil {
		return err
	}
	if err := errorOf(resp.Groups[0].ErrorCode); err != nil {
		return err
	}
	for _, p := range resp.Groups[0].Topics[0].Partitions {
		err = cmp.Or(err, errorOf(p.ErrorCode), o.shares.checkProgress(p.Partition, p.StartOffset, p.Lag))
	}
	return err
}
