//go:build integration

package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// A DeleteRecords that fails leaves one replica with a later start than the others. When that replica leads on a
// backend, the repeated request must still wait for the others. Five nodes keep the metadata log working meanwhile.
//
//test:gate /etcd-raft
//test:long /hashicorp-raft
func TestRepeatedDeleteRecordsWaitsForTheBackend(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 5, TopicLimits: map[string]any{"max_lag_time": "1h"}})
			ctx := within(t, 3*time.Minute)
			const topic, count, deleted = "orders", 10, 7
			ahead, second, third := c.Node(1), c.Node(2), c.Node(3)
			must.NoError(t, c.CreateTopicOn(ctx, topic, 1, ahead, second, third))
			client := producer(t, c)
			for range count {
				must.NoError(t, client.ProduceSync(ctx, randomRecord(topic, 100)).FirstErr())
			}

			must.NoError(t, errors.Join(second.Stop(ctx), third.Stop(ctx)))
			if err := deleteOn(ctx, client, ahead, topic, deleted); !errors.Is(err, kerr.RequestTimedOut) {
				t.Fatalf("without the followers: got %v, want a timeout", err)
			}
			must.NoError(t, ahead.Stop(ctx))
			must.NoError(t, lab.StartNodes(ctx, second, third))
			must.NoError(t, c.AwaitPartitions(ctx, "with a new leader", func(p lab.Partition) bool { return p.Leader > 1 }, topic))
			wantOffsets(ctx, t, c, topic, 0, count)
			must.NoError(t, lab.StartNodes(ctx, ahead))
			must.NoError(t, c.Move(ctx, backend, topic))
			must.NoError(t, c.AwaitPartitions(ctx, "on its preferred leader", func(p lab.Partition) bool { return p.Leader == 1 }, topic))

			client = producer(t, c) // the old one's connections are broken, which would fail the request too
			resumeSecond, err := second.PauseTopicPlugin(backend)
			must.NoError(t, err)
			resumeThird, err := third.PauseTopicPlugin(backend)
			must.NoError(t, err)
			if deleteOn(ctx, client, ahead, topic, deleted) == nil {
				t.Error("the deletion was acknowledged without a majority")
			}
			must.NoError(t, errors.Join(resumeSecond(), resumeThird()))

			must.NoError(t, lab.Await(ctx, "the deletion to succeed", func(ctx context.Context) (bool, string) {
				leader, err := c.Leader(ctx, ahead, topic, 0)
				if err == nil {
					err = deleteOn(ctx, client, leader, topic, deleted)
				}
				return err == nil, fmt.Sprint(err)
			}))
			must.NoError(t, ahead.Kill())
			must.NoError(t, c.AwaitPartitions(ctx, "with a new leader", func(p lab.Partition) bool { return p.Leader > 1 }, topic))
			wantOffsets(ctx, t, c, topic, deleted, count)
		})
	}
}

// deleteOn asks one broker, once, to delete the records of partition 0 before an offset.
func deleteOn(ctx context.Context, client *kgo.Client, n *lab.Node, topic string, offset int64) error {
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.TimeoutMillis = 1000
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: offset}}}}
	resp, err := req.RequestWith(ctx, client.Broker(n.ID))
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}
