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

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// awaitReplicas waits until every partition of the topics has this many replicas, all in sync.
func (c tally) awaitReplicas(ctx context.Context, want int, topics ...string) {
	c.t.Helper()
	has := func(p lab.Partition) bool { return len(p.Replicas) == want && len(p.ISR) == want }
	must.NoError(c.t, c.Node(1).AwaitPartitions(ctx, fmt.Sprint("with ", want, " replicas"), has, topics...))
}

// One node starts, two join, and both leave again. No file says anything about replicas.
func TestReplicationFollowsTheCluster(t *testing.T) {
	t.Parallel()
	const offsets, transactions, unset = "__consumer_offsets", "__transaction_state", 0
	ctx := within(t, time.Minute)
	c := tally{start(t, lab.Options{Backend: backends[0], Nodes: 1, Joinable: true, Kafka: map[string]any{
		"default.replication.factor": unset, "min.insync.replicas": unset, "offsets.topic.replication.factor": unset,
		"transaction.state.log.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
	}}), t, map[string]int{"early": 0}}
	run := func(succeeds bool, want, line string) {
		t.Helper()
		says(ctx, t, c.Cluster, succeeds, want, append(strings.Fields(line), "-b", c.Node(1).Client)...)
	}
	run(true, "1 replica", "topic create early")
	c.write(ctx)
	run(true, "early99", "consume early --group billing -o start -e")
	_, _, err := producer(t, c.Cluster, kgo.TransactionalID("till")).ProducerID(ctx)
	must.NoError(t, err)

	joined := grow(ctx, t, c.Cluster, 2, "observer")
	c.awaitReplicas(ctx, 3, offsets, transactions)
	run(true, "3 replicas", "topic create late")
	run(true, "run quorate topic alter early --replicas 3", "cluster health --wait")
	run(false, "only 3 of the brokers could hold early-0", "topic alter early --replicas 4")
	run(true, "added 2 replicas", "topic alter early --replicas 3 --throttle 50MB")
	if report := c.operate(ctx, "cluster", "health", "--wait"); strings.Contains(report, "one broker only") {
		t.Errorf("health still warns:\n%s", report)
	}
	described, err := kadm.NewClient(producer(t, c.Cluster)).DescribeTopicConfigs(ctx, "early", "late", offsets, transactions)
	must.NoError(t, err)
	for _, topic := range described {
		for _, setting := range topic.Configs {
			if setting.Key == "min.insync.replicas" && setting.MaybeValue() != "2" {
				t.Errorf("%s has a minimum ISR of %s, want 2", topic.Name, setting.MaybeValue())
			}
		}
	}

	t.Log("slips lower no number of replicas")
	run(false, "early-0 would lose a replica", "topic reassign early --from 2 --to 3")
	run(false, "keeps 3 replicas", "topic reassign --from 2 --to 3 --accept-fewer-replicas")
	run(false, "keeps 3 replicas", "topic alter "+offsets+" --replicas 1")
	c.awaitReplicas(ctx, 3, "early", "late", offsets, transactions)

	t.Log("one copy acknowledges nothing")
	c.stopEach(ctx, joined...)
	c.awaitISR(ctx, c.Node(1), 1, "late")
	if err := produceOnce(ctx, t, c.Cluster, c.Node(1), "late", kgo.AllISRAcks()); !errors.Is(err, kerr.NotEnoughReplicas) {
		t.Errorf("got %v, want %v", err, kerr.NotEnoughReplicas)
	}
	must.NoError(t, lab.StartNodes(ctx, joined...))
	c.awaitReplicas(ctx, 3, "early", "late", offsets, transactions)

	t.Log("the cluster shrinks again")
	run(false, "quorate topic alter --replicas", "broker drain 2 3")
	run(true, "removed 2 replicas", "topic alter early --replicas 1")
	run(true, "", "topic delete late")
	run(true, "of the internal topics will have fewer replicas", "broker drain 2 3")
	c.stopEach(ctx, joined...)
	c.eventually(ctx, "broker", "unregister", "2")
	c.eventually(ctx, "broker", "unregister", "3")
	c.awaitReplicas(ctx, 1, "early", offsets, transactions)
	c.write(ctx)
	c.verify(ctx)
	if out := c.operate(ctx, "consume", "early", "--group", "billing", "-o", "start", "-e"); !strings.HasPrefix(out, "early100\n") {
		t.Errorf("the group has lost its offset:\n%.50s", out)
	}
}
