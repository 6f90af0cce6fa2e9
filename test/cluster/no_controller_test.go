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
	"github.com/quorate/quorate/test/must"
)

// The metadata log has no leader while all brokers reach each other, as when a backend's store is down. No producer has
// asked for an id since the nodes started. New producers, transactions and groups work nevertheless.
func TestNewProducersOutlastTheMetadataLog(t *testing.T) {
	c := start(t, lab.Options{Backend: "etcd-raft", Nodes: 3, Proxies: true, Kafka: map[string]any{
		"transaction.state.log.num.partitions": 3, "group.initial.rebalance.delay.ms": 0,
	}})
	ctx := within(t, time.Minute)
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), "orders", 3, 3, map[string]*string{lab.ReplicationSetting: new(lab.ISR)}))
	connect := func(options ...kgo.Opt) *kgo.Client {
		client, err := lab.ClientWith(options, c.Bootstrap()...)
		must.NoError(t, err)
		t.Cleanup(client.Close)
		return client
	}
	admin := kadm.NewClient(connect())
	must.NoError(t, lab.Await(ctx, "the internal topics", func(ctx context.Context) (bool, string) {
		err := errors.Join(admin.FindGroupCoordinators(ctx, "any").Error(), admin.FindTxnCoordinators(ctx, "any").Error())
		return err == nil, fmt.Sprint(err)
	}))
	for _, n := range c.Nodes() {
		for _, topic := range []string{"orders", "__consumer_offsets", "__transaction_state"} {
			must.NoError(t, n.AwaitTopic(ctx, topic, 3))
		}
	}
	for _, n := range c.Nodes() {
		c.BlockBackends(n.ID)
	}
	for _, n := range c.Nodes() {
		must.NoError(t, lab.Await(ctx, fmt.Sprint("node ", n.ID, " to miss the controller"), func(ctx context.Context) (bool, string) {
			ready, why := n.Ready(ctx)
			return !ready, why
		}))
	}

	for _, n := range c.Nodes() {
		client, err := lab.ClientWith([]kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner())}, n.Client)
		must.NoError(t, err)
		t.Cleanup(client.Close)
		for range 2000 { // many short-lived producers
			resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, client.SeedBrokers()[0])
			must.NoError(t, err)
			must.NoError(t, kerr.ErrorForCode(resp.ErrorCode))
		}
		for partition := range int32(3) {
			must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Partition: partition}).FirstErr())
		}
	}
	transactional := connect(kgo.TransactionalID("new"))
	must.NoError(t, transactional.BeginTransaction())
	must.NoError(t, transactional.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr())
	must.NoError(t, transactional.EndTransaction(ctx, kgo.TryCommit))

	member := connect(kgo.ConsumerGroup("new"), kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	for read := 0; read < 3*3+1; {
		fetches := member.PollFetches(ctx)
		must.NoError(t, fetches.Err())
		read += fetches.NumRecords()
	}
	must.NoError(t, member.CommitUncommittedOffsets(ctx))
	settings, err := admin.DescribeTopicConfigs(ctx, "orders")
	must.NoError(t, err)
	must.NoError(t, settings[0].Err)
}
