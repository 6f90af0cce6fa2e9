//go:build integration

package crash

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
)

var modes = []string{"always", "interval", "os"}

// With acks=all, one node may be killed, lose power or lose its disk, however the topic syncs. The same goes for
// records with acks=1 that have been replicated.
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
	for round, fail := range []func(*lab.Node){
		func(n *lab.Node) { r.must(errors.Join(n.Kill(), lab.StartNodes(ctx, n))) },
		func(n *lab.Node) { r.cutPower(ctx, []int{n.ID - 1}) },
		func(n *lab.Node) { r.must(n.Kill()) }, // it never returns
	} {
		r.must(c.AwaitPartitions(ctx, "in sync", func(p lab.Partition) bool { return len(p.ISR) == 3 }, modes...))
		leader, err := c.Leader(ctx, c.Node(1), "os", 0)
		r.must(err)
		var replicated []*kgo.Record
		for _, mode := range modes {
			topic := fmt.Sprint(mode, "-", round)
			r.createLedBy(ctx, leader, topic, "durability.sync", mode)
			replicated = append(replicated, &kgo.Record{Topic: topic, Value: []byte("acks=1")})
		}
		r.must(producer(t, c, leaderAck...).ProduceSync(ctx, replicated...).FirstErr())
		r.awaitRecords(ctx, replicated...) // consumers see only what the followers have
		fail(leader)
		for _, w := range loads {
			r.must(w.AwaitEveryPartition(ctx))
		}
		r.awaitRecords(ctx, replicated...)
	}
	for _, w := range loads {
		r.must(w.Stop(ctx))
		r.must(w.Verify(ctx, c.Bootstrap()...))
	}
}

// A record with acks=1 is synced before its acknowledgement with always, and otherwise without any further request. On
// the only replica it is committed by then, and survives a kill of the process even if it is not synced.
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
	produce := func(mode, value string) {
		client, record := producer(t, w.cluster, leaderAck...), &kgo.Record{Topic: mode, Value: []byte(value)}
		w.fs.slow.Store(true)
		defer w.fs.slow.Store(false)
		must(client.ProduceSync(ctx, record).FirstErr())
		if mode == "always" && syncedOn("", value, w.fs) == 0 {
			t.Error("the record was acknowledged before it was synced")
		}
		ends, err := kadm.NewClient(client).ListEndOffsets(ctx, mode)
		must(errors.Join(err, ends.Error()))
		if end := ends[mode][0].Offset; end <= record.Offset {
			t.Errorf("%s: offset %d was acknowledged, but the high watermark is %d", mode, record.Offset, end)
		}
	}
	wantLeft := func(want int) {
		for _, mode := range modes {
			must(w.node.AwaitTopic(ctx, mode, 1))
			records, err := lab.ReadPartition(ctx, w.cluster.Bootstrap(), mode, 0)
			must(err)
			if len(records) != want {
				t.Errorf("%s: %d records are left, want %d", mode, len(records), want)
			}
		}
	}
	for _, mode := range modes {
		must(w.cluster.CreateTopic(ctx, w.node, mode, 1, 1, map[string]*string{"durability.sync": &mode}))
		value := "acknowledged with " + mode
		produce(mode, value)
		must(lab.Await(ctx, "the sync", func(context.Context) (bool, string) { return syncedOn("", value, w.fs) == 1, mode }))
	}
	w.fs.cut()
	must(w.kill(ctx))
	w.restart(ctx, 0)
	wantLeft(1)

	for _, mode := range modes {
		produce(mode, "before the kill with "+mode)
	}
	must(w.kill(ctx))
	w.start(ctx)
	wantLeft(2)
}
