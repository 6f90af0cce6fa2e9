//go:build integration

package crash

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
)

// TestReplicasLosePower cuts the power of all, two and one of three nodes in turn, under load. One topic stays on the
// backend and never asks for a sync, so only the backend's log protects its newest records. One stays on in-sync replicas,
// and the third is moving between the mechanisms at every other cut. Nothing that was acknowledged or read may be lost,
// and all replicas end up equal.
//
//test:gate -crash.backend=hashicorp-raft -crash.points=3
//test:long -crash.backend=etcd-raft -crash.points=12
//test:long -crash.backend=hashicorp-raft -crash.points=12
//test:stress -crash.backend=${BACKEND} -crash.points=24 -crash.seed=${SEED}
//test:heavy
func TestReplicasLosePower(t *testing.T) {
	if *backend == "solo" {
		t.Skip("three nodes need -crash.backend etcd-raft or hashicorp-raft")
	}
	r := newRack(t)
	ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*time.Duration(*points+4)*15*time.Second)
	defer cancel()
	c := r.cluster
	r.must(c.Start(ctx))
	const carried, plain, moving = "carried", "plain", "moving"
	r.must(c.CreateTopic(ctx, c.Node(1), carried, partitions, 3, map[string]*string{"durability.sync": new("os")}))
	r.must(c.CreateTopic(ctx, c.Node(1), moving, partitions, 3, nil))
	r.must(c.CreateTopic(ctx, c.Node(1), plain, partitions, 3, nil))
	r.must(c.Move(ctx, *backend, carried, moving))
	checks := []func(){r.acknowledgeInSync(ctx), r.acknowledgeAcrossChanges(ctx)}
	topics := []string{carried, plain, moving}
	var loads []*lab.Workload
	var groups []*lab.Consumers
	for _, topic := range topics {
		w, err := lab.StartWorkload(ctx, c.Bootstrap(), topic, partitions, 130, 2)
		r.must(err)
		group, err := lab.StartConsumers(ctx, c.Bootstrap(), topic+"-readers", topic, 1)
		r.must(err)
		loads, groups = append(loads, w), append(groups, group)
	}
	recovered := func() {
		r.must(c.AwaitSettled(ctx, topics...))
		for _, w := range loads {
			r.must(w.AwaitEveryPartition(ctx))
		}
	}
	for cut := range *points {
		recovered()
		if cut == 0 {
			checks = append(checks, r.acknowledgeOffset(ctx, plain), r.acknowledgeTopic(ctx))
		}
		if cut%2 == 1 {
			r.must(c.SetReplication(ctx, route(*backend, cut/2), moving))
		}
		r.cutPower(ctx, r.plan.Perm(3)[:3-cut%3])
	}
	recovered()
	for i, w := range loads {
		r.must(w.Stop(ctx))
		r.must(errors.Join(groups[i].Await(ctx, c.Bootstrap()...), groups[i].Stop()))
		r.must(errors.Join(w.Verify(ctx, c.Bootstrap()...), groups[i].Verify(ctx, c.Bootstrap()...)))
	}
	for _, check := range checks {
		check()
	}
	r.must(c.AwaitSameLogs(ctx, topics...))
	t.Logf("%d power cuts, %d pages lost, %d records acknowledged", *points, r.lost, loads[0].Acked()+loads[1].Acked()+loads[2].Acked())
}

// rack is three nodes, each on a lossy file system of its own.
type rack struct {
	t       *testing.T
	plan    *rand.Rand // picks the nodes, and when their power is cut
	rnd     *rand.Rand // picks the pages that are lost
	cluster *lab.Cluster
	disks   []*lossyFS // in the order of the nodes
	lost    int        // number of pages lost
	changes int        // a cut comes after fewer changes than this
}

func newRack(t *testing.T) *rack {
	t.Helper()
	r := &rack{t: t, changes: 1000, plan: rand.New(rand.NewPCG(*seed, 19)), rnd: rand.New(rand.NewPCG(*seed, 20))}
	settings := smallFiles()
	settings["min.insync.replicas"], settings["offsets.topic.num.partitions"], settings["offsets.topic.replication.factor"] = 2, 2, 3
	c, err := lab.New(lab.Options{Binary: binary, Dir: t.TempDir(), Backend: *backend, Nodes: 3, Kafka: settings, TopicLimits: frequentCheckpoints()})
	r.must(err)
	r.cluster = c
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("-crash.seed %d\n%s", *seed, c.Logs(60))
		}
		err := errors.Join(c.Close(), awaitPlugins(context.Background(), c, 0))
		for _, disk := range r.disks {
			err = errors.Join(err, disk.server.Unmount())
		}
		if err != nil {
			t.Error(err)
		}
	})
	for _, n := range c.Nodes() {
		r.disks = append(r.disks, mount(t, filepath.Join(c.Dir, fmt.Sprint("disk-", n.ID)), n.DataDir()))
	}
	return r
}

func (r *rack) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// cutPower cuts the power of some nodes, given by index, once the first of them has made a random number of changes to
// its files. It then restarts them without their unsynced writes.
func (r *rack) cutPower(ctx context.Context, victims []int) {
	r.t.Helper()
	first := r.disks[victims[0]]
	first.allow(r.plan.IntN(r.changes))
	r.must(lab.Await(ctx, "the power cut", func(context.Context) (bool, string) { return first.isOff(), "too few changes" }))
	var nodes []*lab.Node
	for _, i := range victims {
		r.disks[i].cut()
		nodes = append(nodes, r.cluster.Nodes()[i])
	}
	for _, n := range nodes {
		r.must(n.End())
	}
	for _, n := range r.cluster.Nodes() {
		if !n.Running() && !slices.Contains(nodes, n) {
			r.t.Fatalf("node %d has exited although it had power", n.ID)
		}
	}
	for i, n := range nodes {
		r.must(lab.Await(ctx, "the plugins to end", func(context.Context) (bool, string) {
			pids, err := n.Plugins()
			return err == nil && len(pids) == 0, fmt.Sprint(pids, err)
		}))
		disk := r.disks[victims[i]]
		lost, err := disk.lose(r.rnd)
		r.must(err)
		r.lost += lost
		disk.allow(-1)
	}
	r.must(lab.StartNodes(ctx, nodes...))
}
