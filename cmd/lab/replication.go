package lab

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/logletstatus"
)

// answerTime is how long one attempt waits for a node that may be paused or cut off.
const answerTime = 5 * time.Second

// SetReplication sets the mechanism of topics, or the brokers' default if none is named. An empty mechanism removes the
// setting. It tries the nodes in turn until one accepts or refuses the change, and does not wait for partitions to move.
func (c *Cluster) SetReplication(ctx context.Context, mechanism string, topics ...string) error {
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: ReplicationSetting, Value: &mechanism}
	if mechanism == "" {
		change.Op, change.Value = kmsg.IncrementalAlterConfigOpDelete, nil
	}
	kind, names := kmsg.ConfigResourceTypeTopic, topics
	if len(topics) == 0 {
		kind, names = kmsg.ConfigResourceTypeBroker, []string{""}
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	for _, name := range names {
		req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{
			ResourceType: kind, ResourceName: name, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change},
		})
	}
	var refusal error
	nodes, attempt := c.Nodes(), 0
	err := Await(ctx, fmt.Sprintf("%s=%s for %v", ReplicationSetting, mechanism, topics), func(ctx context.Context) (bool, string) {
		attempt++
		err := nodes[attempt%len(nodes)].alterConfigs(ctx, req)
		if answer, ok := errors.AsType[*kerr.Error](err); ok && !answer.Retriable {
			refusal = fmt.Errorf("set %s=%s for %v: %w", ReplicationSetting, mechanism, topics, err)
		}
		return err == nil || refusal != nil, fmt.Sprint(err)
	})
	return errors.Join(err, refusal)
}

func (n *Node) alterConfigs(ctx context.Context, req *kmsg.IncrementalAlterConfigsRequest) error {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	client, err := n.cluster.Connect(n.Client)
	if err != nil {
		return err
	}
	defer client.Close()
	own := *req // the client sets the version, and may still hold the request after a timeout
	resp, err := own.RequestWith(ctx, client.SeedBrokers()[0])
	if err != nil {
		return err
	}
	for _, r := range resp.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			if r.ErrorMessage != nil {
				err = fmt.Errorf("%w: %s", err, *r.ErrorMessage)
			}
			return err
		}
	}
	return nil
}

// Replication asks the node how the topics are replicated; all topics if none is named.
func (n *Node) Replication(ctx context.Context, topics ...string) (logletstatus.Report, error) {
	client, err := n.cluster.Connect(n.Client)
	if err != nil {
		return logletstatus.Report{}, err
	}
	defer client.Close()
	return logletstatus.Ask(ctx, client.SeedBrokers()[0], topics...)
}

// Partition is what a node knows about the replication of one partition.
type Partition struct {
	logletstatus.State
	Wanted   string // its topic's mechanism
	Leader   int32
	Replicas []int32
	ISR      []int32
}

// AwaitPartitions waits until every running node shows every partition of the topics in a state that satisfies ok. If no
// topic is named, that goes for all topics.
func (c *Cluster) AwaitPartitions(ctx context.Context, what string, ok func(Partition) bool, topics ...string) error {
	for _, n := range c.Nodes() {
		if !n.Running() {
			continue
		}
		if err := n.AwaitPartitions(ctx, what, ok, topics...); err != nil {
			return err
		}
	}
	return nil
}

// AwaitPartitions is like Cluster.AwaitPartitions for one node.
func (n *Node) AwaitPartitions(ctx context.Context, what string, ok func(Partition) bool, topics ...string) error {
	client, err := n.cluster.Connect(n.Client)
	if err != nil {
		return err
	}
	defer client.Close()
	var last error
	return Await(ctx, fmt.Sprintf("node %d to show the topics %v %s", n.ID, topics, what), func(ctx context.Context) (bool, string) {
		err := checkPartitions(ctx, client.SeedBrokers()[0], ok, topics)
		if ctx.Err() == nil || last == nil { // the last state says more than the timeout
			last = err
		}
		return err == nil, fmt.Sprint(last)
	})
}

// checkPartitions returns an error that describes the first partition that does not satisfy ok.
func checkPartitions(ctx context.Context, broker *kgo.Broker, ok func(Partition) bool, topics []string) error {
	req := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	logletstatus.Request(req)
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return err
	}
	report, err := logletstatus.Read(resp)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return fmt.Errorf("%s: %w", *t.Topic, err)
		}
		topic := report.Topics[*t.Topic]
		for _, p := range t.Partitions {
			state := Partition{State: topic.Of(p.Partition), Wanted: topic.Mechanism(), Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR}
			if !ok(state) {
				return fmt.Errorf("%s-%d: %+v", *t.Topic, p.Partition, state)
			}
		}
	}
	return nil
}

// AwaitReplication waits until every running node shows every partition of the topics on a mechanism, with no move
// pending.
func (c *Cluster) AwaitReplication(ctx context.Context, mechanism string, topics ...string) error {
	return c.AwaitPartitions(ctx, "on "+mechanism, func(p Partition) bool { return p.Now == mechanism && p.Why == "" }, topics...)
}

// Move sets the mechanism of topics and waits until they are on it.
func (c *Cluster) Move(ctx context.Context, mechanism string, topics ...string) error {
	if err := c.SetReplication(ctx, mechanism, topics...); err != nil {
		return err
	}
	return c.AwaitReplication(ctx, mechanism, topics...)
}

// AwaitSettled waits until every partition of the topics is on the mechanism that its topic asks for; all topics if none
// is named. It ignores partitions with an even number of replicas, which no backend takes.
func (c *Cluster) AwaitSettled(ctx context.Context, topics ...string) error {
	return c.AwaitPartitions(ctx, "on their mechanisms", func(p Partition) bool {
		return p.Now == p.Wanted && p.Why == "" || len(p.Replicas)%2 == 0
	}, topics...)
}

// awaitDefault waits until a new topic is on the backend that is the brokers' default, so that tests written for in-sync
// replicas exercise the backend from their first record.
func (c *Cluster) awaitDefault(ctx context.Context, topic string, replicas int) error {
	if c.Replication == "" || replicas%2 == 0 {
		return nil
	}
	return c.AwaitReplication(ctx, c.Replication, topic)
}
