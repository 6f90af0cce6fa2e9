//go:build integration

package compat

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// kafka-transactions.sh shows an open transaction and aborts it in its partition, which releases
// the consumers that wait behind it.
//
//test:long
//test:stress -topics /etcd-raft
func TestTransactionsTool(t *testing.T) {
	need(t, "java", installJava)
	jars := javaClient(t)
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		ctx := within(t, time.Minute)
		const tool, topic, id = "TransactionsCommand", "unfinished", "forgetful"
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, 1, 3, nil))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic(topic), kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Minute))
		must.NoError(t, err)
		defer client.Close()
		must.NoError(t, client.BeginTransaction())
		must.NoError(t, client.ProduceSync(ctx, kgo.StringRecord("committed")).FirstErr())
		must.NoError(t, client.EndTransaction(ctx, kgo.TryCommit))
		must.NoError(t, client.BeginTransaction())
		open, err := client.ProduceSync(ctx, kgo.StringRecord("open")).First()
		must.NoError(t, err)

		tools := startTools(t, jars, c.Node(2).Client)
		tools.want([]string{id, "Ongoing"}, tool, "list")
		tools.want([]string{"Ongoing", topic + "-0"}, tool, "describe", "--transactional-id", id)
		tools.want([]string{fmt.Sprint("\n", open.ProducerID)}, tool, "describe-producers", "--topic", topic, "--partition", "0")
		if out := tools.run(tool, "find-hanging", "--topic", topic, "--max-transaction-timeout", "0"); strings.Contains(out, topic) {
			t.Errorf("a transaction that its coordinator knows is shown as hanging:\n%s", out)
		}
		tools.run(tool, "abort", "--topic", topic, "--partition", "0", "--start-offset", fmt.Sprint(open.Offset))
		same(t, readToEnd(ctx, t, c, topic, kgo.ReadCommitted()), []string{"committed"})
		tools.run(tool, "forceTerminateTransaction", "--transactionalId", id)
		tools.want([]string{"Empty"}, tool, "describe", "--transactional-id", id)
	})
}

// Kafka's own copier moves a topic in transactions, of which it aborts some at random.
//
//test:gate /etcd-raft
//test:long /hashicorp-raft
//test:stress -topics /etcd-raft
func TestJavaTransactions(t *testing.T) {
	need(t, "java", installJava)
	jars := javaClient(t)
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		ctx := within(t, time.Minute)
		want := numbered("copied", 300)
		must.NoError(t, produceTo(ctx, c, "original", nil, want))
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), "copy", 1, 3, nil))
		_, err := java(ctx, jars, "org.apache.kafka.tools.TransactionalMessageCopier", "--broker-list", strings.Join(c.Bootstrap(), ","),
			"--input-topic", "original", "--input-partition", "0", "--output-topic", "copy", "--transactional-id", "copier",
			"--transaction-size", "20", "--consumer-group", "copiers", "--group-mode", "--use-group-metadata", "--enable-random-aborts")
		must.NoError(t, err)
		same(t, readToEnd(ctx, t, c, "copy", kgo.ReadCommitted()), want)
	})
}
