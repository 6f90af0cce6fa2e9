//go:build integration

package cluster

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// The target keeps everything until its third founder starts, and then only three seconds. The restored topic keeps its records.
func TestRestoreBeforeTheFoundersAgree(t *testing.T) {
	t.Parallel()
	ctx, safe := within(t, 2*time.Minute), filepath.Join(t.TempDir(), "safe")
	original := start(t, lab.Options{Backend: backends[0], Nodes: 1, Kafka: map[string]any{"log.retention.ms": -1}})
	says(ctx, t, original, true, "", "topic", "create", "kept", "-b", original.Node(1).Client)
	old := func(topic string) *kgo.Record {
		return &kgo.Record{Topic: topic, Value: []byte("old"), Timestamp: time.Now().AddDate(0, 0, -30)}
	}
	must.NoError(t, producer(t, original).ProduceSync(ctx, old("kept")).FirstErr())
	says(ctx, t, original, true, "", "backup", "create", safe, "-b", original.Node(1).Client)

	c := newCluster(t, lab.Options{Backend: backends[0], Nodes: 3, Kafka: map[string]any{
		"log.retention.ms": 3000, "log.retention.check.interval.ms": 100, "min.insync.replicas": 1,
	}})
	first := c.Node(1)
	must.NoError(t, lab.StartNodes(ctx, first, c.Node(2)))
	says(ctx, t, c, true, "has not agreed on a default", "backup", "restore", safe, "kept", "-b", first.Client)
	must.NoError(t, c.CreateTopicOn(ctx, "expiring", 1, first))

	client, err := lab.Client(first.Client)
	must.NoError(t, err)
	defer client.Close()
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "expiring", ConfigNames: []string{"retention.ms"}}}
	resp, err := req.RequestWith(ctx, client.Broker(first.ID))
	must.NoError(t, err)
	if expected, _ := protocol.Provisional(&resp.Resources[0].Configs[0]); expected != "3000" {
		t.Errorf("clients are told to expect the retention %q, want 3000", expected)
	}

	must.NoError(t, lab.StartNodes(ctx, c.Node(3)))
	for passes := range int64(2) { // the second has begun after the first had ended
		must.NoError(t, client.ProduceSync(ctx, old("expiring")).FirstErr())
		awaitLogStart(ctx, t, client, "expiring", passes+1)
	}
	awaitLogStart(ctx, t, client, "kept", 0)
}
