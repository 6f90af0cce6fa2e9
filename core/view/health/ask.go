package health

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/view/replication"
	"github.com/quorate/quorate/core/view/storage"
	"github.com/quorate/quorate/core/view/switching"
)

const (
	// minISR is the name of the setting.
	minISR = "min.insync.replicas"
	// handOverWait is how long a switch of backends may leave the metadata log without a leader before that is reported.
	handOverWait = 5 * time.Second
	// leaderWait is how long one request may look for the leader of the metadata log.
	leaderWait = 5 * time.Second
	// handOverPause is the interval between requests meanwhile.
	handOverPause = 100 * time.Millisecond
)

// Ask gathers the facts from a reachable cluster.
func Ask(ctx context.Context, client *kgo.Client) (f Facts, err error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	cluster, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(cluster.ErrorCode)
	}
	if err != nil {
		return f, fmt.Errorf("list brokers: %w", err)
	}
	f.Brokers = cluster.Brokers
	if f.Topics, err = kadm.NewClient(client).ListTopicsWithInternal(ctx); err != nil {
		return f, fmt.Errorf("list topics: %w", err)
	}
	if f.MinISR, err = askMinISR(ctx, client, f.Topics); err != nil {
		return f, fmt.Errorf("request %s: %w", minISR, err)
	}
	if f.Replication, err = replication.Ask(ctx, client); err != nil {
		return f, fmt.Errorf("request the replication of topics: %w", err)
	}
	f.Replication.AddLags(ctx, func(id int) kmsg.Requestor { return client.Broker(id) })
	q := awaitQuorum(ctx, func() quorumAnswer { return askQuorum(ctx, client) })
	f.Quorum, f.Log, f.QuorumError = q.partition, q.log, q.err
	f.Versions = map[int32]*kmsg.ApiVersionsResponse{}
	var live []int32
	for _, b := range f.Brokers {
		if b.IsFenced {
			continue
		}
		if v, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, client.Broker(int(b.NodeID))); err == nil {
			f.Versions[b.NodeID] = v // the broker rules will soon report a broker that has since gone down
			live = append(live, b.NodeID)
		}
	}
	err = ctx.Err() // a disk that uses up the remaining time is a finding, and does not hide the others
	slices.Sort(live)
	f.Storage = storage.Ask(ctx, live, func(id int) kmsg.Requestor { return client.Broker(id) })
	return f, err
}

func askMinISR(ctx context.Context, client *kgo.Client, topics kadm.TopicDetails) (map[string]int, error) {
	found := map[string]int{}
	if len(topics) == 0 {
		return found, nil
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	for name := range topics {
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType, r.ResourceName, r.ConfigNames = kmsg.ConfigResourceTypeTopic, name, []string{minISR}
		req.Resources = append(req.Resources, r)
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Resources {
		for _, c := range r.Configs {
			if c.Name != minISR || c.Value == nil {
				continue
			}
			if found[r.ResourceName], err = strconv.Atoi(*c.Value); err != nil {
				return nil, err
			}
		}
	}
	return found, nil
}

// quorumAnswer is the leader's view of the metadata log. It may have an overview even with an error.
type quorumAnswer struct {
	partition *kmsg.DescribeQuorumResponseTopicPartition
	log       *switching.Overview
	err       error
}

// awaitQuorum repeats ask during the moment without a leader that is part of every switch of backends.
func awaitQuorum(ctx context.Context, ask func() quorumAnswer) quorumAnswer {
	ctx, cancel := context.WithTimeout(ctx, handOverWait)
	defer cancel()
	for {
		q := ask()
		if q.log == nil || q.log.Switch.Step == "" || q.err == nil && q.partition.LeaderID >= 0 {
			return q
		}
		select {
		case <-ctx.Done():
			return q
		case <-time.After(handOverPause):
		}
	}
}

func askQuorum(ctx context.Context, client *kgo.Client) quorumAnswer {
	req := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic, topic.Partitions = "__cluster_metadata", []kmsg.DescribeQuorumRequestTopicPartition{kmsg.NewDescribeQuorumRequestTopicPartition()}
	req.Topics = append(req.Topics, topic)
	switching.Request(req)
	// The client retries until a broker names a controller, which would leave no time to report that there is none.
	asking, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	resp, err := req.RequestWith(asking, client)
	if err != nil && asking.Err() != nil {
		err = fmt.Errorf("no controller answered within %v", leaderWait)
	}
	if err != nil {
		return quorumAnswer{err: err}
	}
	log, err := switching.Read(resp)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return quorumAnswer{log: log, err: err}
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return quorumAnswer{log: log, err: errors.New("the response does not include the metadata log")}
	}
	return quorumAnswer{partition: &resp.Topics[0].Partitions[0], log: log}
}
