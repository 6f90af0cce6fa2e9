package quoratetest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CreateTopic creates a topic with the brokers' defaults, and waits until its partitions have leaders. For other
// settings, use any Kafka admin client.
func (c *Cluster) CreateTopic(ctx context.Context, name string, partitions int) error {
	what := fmt.Sprintf("create the topic %q", name)
	if partitions < 1 || partitions > math.MaxInt32 {
		return fmt.Errorf("quoratetest: %s: it cannot have %d partitions; use 1 or more", what, partitions)
	}
	creation := &creation{name: name, partitions: int32(partitions)}
	if err := c.await(ctx, what, creation.try); err != nil {
		return err
	}
	return c.await(ctx, what, func(ctx context.Context, live brokers) error {
		v, err := live.view(ctx)
		if err != nil {
			return err
		}
		for id := range v {
			if _, known := v.partition(id, name, 0); !known {
				return fmt.Errorf("node %d does not list it yet", id)
			}
		}
		return v.settled()
	})
}

// creation is a series of attempts to create one topic.
type creation struct {
	name       string
	partitions int32
	inDoubt    bool // an earlier attempt may have succeeded
}

func (c *creation) try(ctx context.Context, live brokers) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: c.name, NumPartitions: c.partitions, ReplicationFactor: -1}}
	resp, err := req.RequestWith(ctx, live[slices.Min(slices.Collect(maps.Keys(live)))])
	if err != nil {
		c.inDoubt = true
		return err
	}
	result := resp.Topics[0]
	if err = kerr.ErrorForCode(result.ErrorCode); err == nil || c.inDoubt && errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	if result.ErrorMessage != nil {
		err = fmt.Errorf("%s (%w)", *result.ErrorMessage, err)
	}
	if !kerr.IsRetriable(err) {
		return hopeless{err}
	}
	c.inDoubt = true
	return err
}
