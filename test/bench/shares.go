package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/benchload"
)

const (
	shareMembers = 8
	shareRecords = 300_000
)

var shareLoad = scenario{
	name: "a share group of 8 on 3 partitions", partitions: 3, bulk: true, run: workOffBacklog,
	figures: []figure{
		{"throughput", "%.0f records/s", func(o outcome) float64 { return float64(o.Records) / o.Took.Seconds() }, target{atLeast: 1}},
		{"CPU per record", "%.1f µs", func(o outcome) float64 { return float64(o.cpu.Microseconds()) / float64(o.Records) }, target{atMost: 0.6}},
	},
}

// shareGroups runs shareLoad in a contest of its own, because Kafka has to be warmed up with that load.
func shareGroups(ctx context.Context, r *runner) ([]row, error) {
	c := &contest{runner: r, nodes: 3, warmup: []scenario{shareLoad}}
	defer c.close()
	if err := c.open(ctx); err != nil {
		return nil, err
	}
	outcomes, err := c.run(ctx, shareLoad)
	if err != nil {
		return nil, err
	}
	return c.rows(shareLoad, outcomes), nil
}

// workOffBacklog measures how a group that has already formed accepts a backlog.
func workOffBacklog(ctx context.Context, t topic) (o outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	producer, err := t.newProducer()
	if err != nil {
		return o, err
	}
	defer producer.Close()
	group := "workers-" + t.name
	if err := startAtEarliest(ctx, producer, group); err != nil {
		return o, err
	}
	members := make([]*kgo.Client, shareMembers)
	for i := range members {
		if members[i], err = t.client(kgo.ShareGroup(group), kgo.ConsumeTopics(t.name), kgo.ShareMaxRecords(500)); err != nil {
			return o, err
		}
		defer members[i].Close()
	}
	if err := awaitAssigned(ctx, producer, group); err != nil {
		return o, err
	}
	_, err = benchload.Flood(ctx, producer, func(n int) bool { return n < shareRecords })
	if err = errors.Join(err, t.awaitIdle(ctx)); err != nil {
		return o, err
	}
	o.cpu, err = t.cpuOf(func() error {
		began := time.Now()
		defer func() { o.Records, o.Took = shareRecords, time.Since(began) }()
		return acceptAll(ctx, members)
	})
	return o, err
}

func startAtEarliest(ctx context.Context, client *kgo.Client, group string) error {
	resp, err := (&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
	}}}).RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

func awaitAssigned(ctx context.Context, client *kgo.Client, group string) error {
	return lab.Await(ctx, "the assignments of "+group, func(ctx context.Context) (bool, string) {
		resp, err := (&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{group}}).RequestWith(ctx, client)
		if err != nil {
			return false, err.Error()
		}
		settled, g := 0, resp.Groups[0]
		for _, m := range g.Members {
			if m.MemberEpoch == g.GroupEpoch && len(m.Assignment.TopicPartitions) > 0 {
				settled++
			}
		}
		return settled == shareMembers, fmt.Sprintf("%d of %d members have theirs", settled, shareMembers)
	})
}

// acceptAll returns once every record has been delivered. Each poll accepts the records of the previous one.
func acceptAll(ctx context.Context, members []*kgo.Client) error {
	polling, done := context.WithCancel(ctx)
	defer done()
	var got atomic.Int64
	var g errgroup.Group
	for _, m := range members {
		g.Go(func() error {
			for {
				fetches := m.PollFetches(polling)
				if polling.Err() != nil {
					return ctx.Err() // nil if another member has got the last record
				}
				if err := fetches.Err(); err != nil {
					done()
					return err
				}
				if got.Add(int64(fetches.NumRecords())) >= shareRecords {
					done()
				}
			}
		})
	}
	return g.Wait()
}
