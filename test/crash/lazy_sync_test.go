//go:build integration

package crash

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
)

var modes = []string{"always", "interval", "os"}

// With acks=all, one node may be killed, lose power or lose its disk, however the topic syncs.
//
//test:gate -crash.backend=etcd-raft
//test:long -crash.backend=hashicorp-raft
func TestOneNodeFailsInEverySyncMode(t *testing.T) {
	if *backend == "solo" {
		t.Skip("three nodes need -crash.backend etcd-raft or hashicorp-raft")
	}
	r := newRack(t)
	ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*time.Minute)
	defer cancel()
	c := r.cluster
	r.must(c.Start(ctx))
	var loads []*lab.Workload
	for _, mode := range modes {
		r.must(c.CreateTopic(ctx, c.Node(1), mode, 3, 3, map[string]*string{"durability.sync": &mode}))
		w, err := lab.StartWorkload(ctx, c.Bootstrap(), mode, 3, 100, 1)
		r.must(err)
		loads = append(loads, w)
	}
	for _, fail := range []func(*lab.Node){
		func(n *lab.Node) { r.must(errors.Join(n.Kill(), lab.StartNodes(ctx, n))) },
		func(n *lab.Node) { r.cutPower(ctx, []int{n.ID - 1}) },
		func(n *lab.Node) { r.must(n.Kill()) }, // it never returns
	} {
		r.must(c.AwaitPartitions(ctx, "in sync", func(p lab.Partition) bool { return len(p.ISR) == 3 }, modes...))
		leader, err := c.Leader(ctx, c.Node(1), "os", 0)
		r.must(err)
		fail(leader)
		for _, w := range loads {
			r.must(w.AwaitEveryPartition(ctx))
		}
	}
	for _, w := range loads {
		r.must(w.Stop(ctx))
		r.must(w.Verify(ctx, c.Bootstrap()...))
	}
}

// A record with acks=1 is synced before its acknowledgement with always, and otherwise without any further request.
func TestRecordsReachTheDisk(t *testing.T) {
	w := newWorld(t, *backend)
	ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*time.Minute)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%v\n%s", err, w.cluster.Logs(40))
		}
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(w.node.Client), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	must(err)
	defer client.Close()
	for _, mode := range modes {
		must(w.cluster.CreateTopic(ctx, w.node, mode, 1, 1, map[string]*string{"durability.sync": &mode}))
		value := []byte("acknowledged with " + mode)
		must(client.ProduceSync(ctx, &kgo.Record{Topic: mode, Value: value}).FirstErr())
		if mode == "always" && !w.fs.hasSynced(value) {
			t.Error("the record was acknowledged before it was synced")
		}
		must(lab.Await(ctx, "the sync", func(context.Context) (bool, string) { return w.fs.hasSynced(value), mode }))
	}
	w.fs.cut()
	must(w.kill(ctx))
	w.restart(ctx, 0)
	for _, mode := range modes {
		must(w.node.AwaitTopic(ctx, mode, 1))
		records, err := lab.ReadPartition(ctx, w.cluster.Bootstrap(), mode, 0)
		if must(err); len(records) != 1 {
			t.Errorf("%s: %d records are left, want 1", mode, len(records))
		}
	}
}
