//go:build linux

package network

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
)

// Brokers are the client addresses of a cluster of Quorate or Apache Kafka, by ascending id.
type Brokers []string

const (
	// attemptTime is how long one attempt waits for a broker that may be the victim.
	attemptTime = 5 * time.Second
	retryPause  = 100 * time.Millisecond
)

// retry repeats a step until it succeeds. Each attempt has a new client, which remembers no broker.
func retry(ctx context.Context, what string, seeds []string, step func(context.Context, *kgo.Client) error) error {
	var last error
	return lab.Await(ctx, what, func(outer context.Context) (bool, string) {
		ctx, cancel := context.WithTimeout(outer, attemptTime)
		defer cancel()
		client, err := lab.Client(seeds...)
		if err == nil {
			err = step(ctx, client)
			client.Close()
		}
		if err == nil {
			return true, ""
		}
		if sleep.For(outer, retryPause) || last == nil { // the last failure says more than the timeout
			last = err
		}
		return false, last.Error()
	})
}

// Controller returns the leader of the metadata log. Apache Kafka names a random broker in its metadata.
func (b Brokers) Controller(ctx context.Context) (id int, err error) {
	err = retry(ctx, "a controller", b, func(ctx context.Context, client *kgo.Client) error {
		req := kmsg.NewPtrDescribeQuorumRequest()
		req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 && p.LeaderID > 0 {
					id = int(p.LeaderID)
					return nil
				}
			}
		}
		return fmt.Errorf("no leader in %+v", resp)
	})
	return id, err
}

// CreateTopic creates a topic with a partition for each node, unless it exists.
func (b Brokers) CreateTopic(ctx context.Context, topic string, replicas int16, settings map[string]*string) error {
	return retry(ctx, "the creation of "+topic, b, func(ctx context.Context, client *kgo.Client) error {
		_, err := kadm.NewClient(client).CreateTopic(ctx, Nodes, replicas, settings, topic)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return nil
		}
		return err
	})
}

// AwaitTopic waits until a node's own metadata has the topic.
func (b Brokers) AwaitTopic(ctx context.Context, id int, topic string) error {
	return retry(ctx, fmt.Sprintf("node %d to know %s", id, topic), b[id-1:id], func(ctx context.Context, client *kgo.Client) error {
		_, err := partitions(ctx, client, topic)
		return err
	})
}

// partitions asks the client's first seed, and no other broker, about a topic.
func partitions(ctx context.Context, client *kgo.Client, topic string) ([]kmsg.MetadataResponseTopicPartition, error) {
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	resp, err := req.RequestWith(ctx, client.SeedBrokers()[0])
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 {
		return nil, fmt.Errorf("the answer has %d topics", len(resp.Topics))
	}
	return resp.Topics[0].Partitions, kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

// AwaitSpread waits until every node shows all replicas of the topics in sync, and a partition of each topic led by each
// node. It asks for the preferred leaders, as an operator would.
func (b Brokers) AwaitSpread(ctx context.Context, topics ...string) error {
	for i := range b {
		err := retry(ctx, fmt.Sprintf("node %d to show full ISRs and a leader on every node", i+1), b[i:i+1], func(ctx context.Context, client *kgo.Client) (err error) {
			for _, topic := range topics {
				err = errors.Join(err, spread(ctx, client, topic))
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func spread(ctx context.Context, client *kgo.Client, topic string) error {
	all, err := partitions(ctx, client, topic)
	if err != nil {
		return fmt.Errorf("%s: %w", topic, err)
	}
	leaders, set := map[int32]bool{}, kadm.TopicsSet{}
	for _, p := range all {
		if len(p.ISR) < Nodes || p.Leader < 0 {
			return fmt.Errorf("%s-%d: leader %d, in sync %v", topic, p.Partition, p.Leader, p.ISR)
		}
		if leaders[p.Leader] = true; p.Leader != p.Replicas[0] {
			set.Add(topic, p.Partition)
		}
	}
	if len(set) > 0 {
		results, err := kadm.NewClient(client).ElectLeaders(ctx, kadm.ElectPreferredReplica, set)
		return errors.Join(fmt.Errorf("%s: not led by the preferred replicas; the election returned %v", topic, results), err)
	}
	if len(leaders) < Nodes {
		return fmt.Errorf("%s: only %d nodes lead", topic, len(leaders))
	}
	return nil
}
