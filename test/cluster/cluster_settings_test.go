//go:build integration

package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// One node restarts from a file that has lost its retention. It keeps records that are a month old, until the last file
// has lost the line too.
func TestOneFileDeletesNothing(t *testing.T) {
	const line = "log.retention.hours"
	c := start(t, lab.Options{Backend: "etcd-raft", Nodes: 3, Kafka: map[string]any{line: -1, "log.retention.check.interval.ms": 100}})
	ctx, odd := within(t, 2*time.Minute), c.Node(3)
	must.NoError(t, c.CreateTopicOn(ctx, "kept", 1, odd), c.CreateTopicOn(ctx, "expiring", 1, odd))
	says(ctx, t, c, true, "", "topic", "alter", "expiring", "--config", "retention.ms=1000", "-b", odd.Client)
	client := producer(t, c)
	writeOld := func(topic string) {
		old := &kgo.Record{Topic: topic, Value: []byte("old"), Timestamp: time.Now().AddDate(0, 0, -30)}
		must.NoError(t, client.ProduceSync(ctx, old).FirstErr())
	}
	writeOld("kept")

	restartWithout(ctx, t, odd, line)
	for passes := range int64(2) { // the second has begun after the first had ended
		writeOld("expiring")
		awaitLogStart(ctx, t, client, "expiring", passes+1)
	}
	awaitLogStart(ctx, t, client, "kept", 0)
	awaitHealthLine(ctx, t, c, "log.retention.ms stays -1 until all nodes agree: it is -1 on brokers 1,2, and 604800000 on broker 3")

	restartWithout(ctx, t, c.Node(1), line)
	restartWithout(ctx, t, c.Node(2), line)
	awaitLogStart(ctx, t, client, "kept", 1)
}

// One node restarts from a file that has lost authorizer.enable. It still refuses a client that no ACL allows.
func TestOneFileOpensNothing(t *testing.T) {
	const line = "authorizer.enable"
	c := start(t, lab.Options{Backend: "hashicorp-raft", Nodes: 3, Kafka: map[string]any{line: true, "allow.everyone.if.no.acl.found": true}})
	ctx, odd := within(t, 2*time.Minute), c.Node(3)
	must.NoError(t, c.CreateTopicOn(ctx, "secret", 1, odd))
	says(ctx, t, c, true, "", "acl", "add", "--user", "alice", "--topic", "secret", "--operation", "read", "-b", odd.Client)

	restartWithout(ctx, t, odd, line)
	client := producer(t, c)
	describe := func() error {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: new("secret")}}
		resp, err := req.RequestWith(ctx, client.Broker(odd.ID))
		must.NoError(t, err)
		return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}
	if err := describe(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Fatalf("node %d answers a client without an ACL with %v", odd.ID, err)
	}
	awaitHealthLine(ctx, t, c, "authorizer.enable stays true until all nodes agree: it is true on brokers 1,2, and false on broker 3")

	says(ctx, t, c, true, "applies once all brokers have it", "broker", "config", "set", line+"=false", "--broker", "1", "-b", odd.Client)
	says(ctx, t, c, false, "would lock User:ANONYMOUS out", "broker", "config", "set", "allow.everyone.if.no.acl.found=false", "-b", odd.Client)
	says(ctx, t, c, true, "", "broker", "config", "set", line+"=false", "-b", odd.Client)
	must.NoError(t, describe())
}

func restartWithout(ctx context.Context, t *testing.T, n *lab.Node, setting string) {
	t.Helper()
	must.NoError(t, n.Stop(ctx))
	must.NoError(t, n.Edit(func(file map[string]any) {
		kafka, _ := file["kafka"].(map[string]any)
		delete(kafka, setting)
	}))
	must.NoError(t, lab.StartNodes(ctx, n))
}

// awaitLogStart waits until the only partition of a topic starts at an offset, and fails if it starts later.
func awaitLogStart(ctx context.Context, t *testing.T, client *kgo.Client, topic string, want int64) {
	t.Helper()
	var start int64
	must.NoError(t, lab.Await(ctx, fmt.Sprintf("%s to start at %d", topic, want), func(ctx context.Context) (bool, string) {
		starts, err := kadm.NewClient(client).ListStartOffsets(ctx, topic)
		listed, found := starts.Lookup(topic, 0)
		start = listed.Offset
		return err == nil && found && listed.Err == nil && start >= want, fmt.Sprint(listed, err)
	}))
	if start != want {
		t.Fatalf("%s starts at %d, want %d", topic, start, want)
	}
}

func awaitHealthLine(ctx context.Context, t *testing.T, c *lab.Cluster, want string) {
	t.Helper()
	must.NoError(t, lab.Await(ctx, "health to say "+want, func(ctx context.Context) (bool, string) {
		out, errs, _ := c.Run(ctx, "cluster", "health", "-b", c.Node(1).Client) // a warning does not change its exit code
		return strings.Contains(strings.Join(strings.Fields(out), " "), want), out + errs
	}))
}
