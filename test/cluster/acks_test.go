//go:build integration

package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// produceOnce sends one record to partition 0 on a node, without retrying, and returns the answer's error.
func produceOnce(ctx context.Context, t *testing.T, c *lab.Cluster, n *lab.Node, topic string, acks kgo.Acks) error {
	t.Helper()
	client := producer(t, c, kgo.SeedBrokers(n.Client), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(acks))
	listed, err := kadm.NewClient(client).ListTopics(ctx, topic)
	must.NoError(t, err)
	batch := record.NewBuilder()
	batch.Add(time.Now().UnixMilli(), nil, []byte("once"))
	req := kmsg.NewPtrProduceRequest()
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: listed[topic].ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Bytes()}}}}
	resp, err := req.RequestWith(ctx, client.Broker(n.ID))
	must.NoError(t, err)
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// One replica of three is left. What it may acknowledge depends on acks, on min.insync.replicas, and on whether the topic
// has been promised a majority.
func TestAcknowledgementsOfALoneReplica(t *testing.T) {
	c := start(t, lab.Options{Backend: backends[0], Nodes: 3, TopicLimits: map[string]any{"max_lag_time": "2s"}})
	ctx, lone := within(t, time.Minute), c.Node(1)
	one := map[string]*string{"min.insync.replicas": new("1")}
	for topic, settings := range map[string]map[string]*string{"two": nil, "one": one, "fallen-back": one} {
		must.NoError(t, c.CreateTopic(ctx, lone, topic, 1, 3, settings))
	}
	must.NoError(t, c.Move(ctx, c.Backend, "fallen-back"))
	for left := 2; left >= 1; left-- {
		must.NoError(t, c.Node(left+1).Stop(ctx))
		must.NoError(t, lone.AwaitPartitions(ctx, fmt.Sprintf("on %d in-sync replicas", left), func(p lab.Partition) bool {
			return p.Now == lab.ISR && len(p.ISR) == left && p.Leader > 0
		}, "two", "one", "fallen-back"))
	}
	for _, tt := range []struct {
		topic string
		acks  kgo.Acks
		want  error
	}{
		{"one", kgo.AllISRAcks(), nil},
		{"two", kgo.AllISRAcks(), kerr.NotEnoughReplicas},
		{"two", kgo.LeaderAck(), nil},
		{"fallen-back", kgo.AllISRAcks(), kerr.NotEnoughReplicas},
		{"fallen-back", kgo.LeaderAck(), kerr.NotEnoughReplicas},
	} {
		var got error
		must.NoError(t, lab.Await(ctx, "the node to lead "+tt.topic, func(ctx context.Context) (bool, string) {
			got = produceOnce(ctx, t, c, lone, tt.topic, tt.acks)
			return !errors.Is(got, kerr.NotLeaderForPartition), fmt.Sprint(got)
		}))
		if !errors.Is(got, tt.want) {
			t.Errorf("%s with acks %v: got %v, want %v", tt.topic, tt.acks, got, tt.want)
		}
	}
	ends, err := kadm.NewClient(producer(t, c, kgo.SeedBrokers(lone.Client))).ListEndOffsets(ctx, "one", "two")
	must.NoError(t, errors.Join(err, ends.Error()))
	if one, two := ends["one"][0].Offset, ends["two"][0].Offset; one != 1 || two != 0 {
		t.Errorf("consumers may read up to %d and %d, want only the committed record: 1 and 0", one, two)
	}
}

// The defaults that docs/guarantees.md names.
func TestDefaultsOfTheGuarantees(t *testing.T) {
	for nodes, minISR := range map[int]string{1: "1", 3: "2"} {
		c, err := lab.New(lab.Options{Binary: binary, Dir: t.TempDir(), Backend: backends[0], Nodes: nodes})
		must.NoError(t, err)
		t.Cleanup(func() { must.NoError(t, c.Close()) })
		ctx := within(t, time.Minute)
		must.NoError(t, c.Start(ctx))
		described, err := kadm.NewClient(producer(t, c)).DescribeBrokerConfigs(ctx, 1)
		must.NoError(t, err)
		got := map[string]string{}
		for _, setting := range described[0].Configs {
			got[setting.Key] = setting.MaybeValue()
		}
		for key, want := range map[string]string{
			"min.insync.replicas": minISR, "wal.sync": "always", "quorate.replication": "isr", "unclean.leader.election.enable": "false",
			"log.retention.hours": "168", "producer.id.expiration.ms": "86400000",
		} {
			if got[key] != want {
				t.Errorf("%d nodes: %s is %q, want %q", nodes, key, got[key], want)
			}
		}
	}
}

func TestIdleProducerIsForgotten(t *testing.T) {
	c := start(t, lab.Options{Backend: backends[0], Nodes: 1, Kafka: map[string]any{"log.retention.check.interval.ms": 100}})
	ctx := within(t, time.Minute)
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), "orders", 1, 1, nil))
	client := producer(t, c)
	must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr())
	awaitProducers := func(want int) {
		must.NoError(t, lab.Await(ctx, fmt.Sprint(want, " producers"), func(ctx context.Context) (bool, string) {
			described, err := kadm.NewClient(client).DescribeProducers(ctx, kadm.TopicsSet{"orders": {0: {}}})
			p, ok := described["orders"].Partitions[0]
			return ok && p.Err == nil && len(p.ActiveProducers) == want, fmt.Sprint(p, err)
		}))
	}
	awaitProducers(1)
	altered, err := kadm.NewClient(client).AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "producer.id.expiration.ms", Value: new("1")}})
	must.NoError(t, err)
	must.NoError(t, altered[0].Err)
	awaitProducers(0)
}
