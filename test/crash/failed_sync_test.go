//go:build integration

package crash

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus"
)

// TestFailedSyncMovesLeaders fails a sync or a write of the commit log on one of three nodes. The node exits with the
// matching code and the others take over its partitions. No acknowledged record is lost, even after the node restarts
// without its unsynced writes.
func TestFailedSyncMovesLeaders(t *testing.T) {
	// The commit log is the same with every backend.
	t.Run("sync", func(t *testing.T) { failUnderLoad(t, opSync, "etcd-raft") })
	t.Run("write", func(t *testing.T) { failUnderLoad(t, opWrite, "hashicorp-raft") })
}

func failUnderLoad(t *testing.T, op operation, backend string) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	c, err := lab.New(lab.Options{Binary: binary, Dir: dir, Backend: backend, Nodes: 3, Kafka: map[string]any{
		"default.replication.factor": 3, "min.insync.replicas": 2,
	}})
	must(err)
	victim, other := c.Node(1), c.Node(2)
	disk := mount(t, filepath.Join(dir, "disk"), victim.DataDir())
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs(40))
		}
		if err := errors.Join(c.Close(), awaitPlugins(context.Background(), c, 0), disk.server.Unmount()); err != nil {
			t.Error(err)
		}
	})
	must(c.Start(ctx))
	must(c.CreateTopic(ctx, other, topic, partitions, 3, nil))
	for _, n := range c.Nodes() {
		must(n.AwaitTopic(ctx, topic, 3))
	}
	var led []int32
	for p := range int32(partitions) {
		leader, err := c.Leader(ctx, other, topic, p)
		must(err)
		if leader.ID == victim.ID {
			led = append(led, p)
		}
	}
	if len(led) == 0 {
		t.Fatal("the node leads nothing")
	}
	w, err := lab.StartWorkload(ctx, c.Bootstrap(), topic, partitions, 400, 1)
	must(err)
	must(w.AwaitProgress(ctx, 200))

	disk.failNext(op, "/wal/")
	// The failure may hit an empty spare file, which the node discards. It then prepares no other
	// for a minute, so the next failure hits records.
	must(lab.Await(ctx, "the node to stop after a failed "+string(op), func(context.Context) (bool, string) {
		log, err := victim.Log()
		spare := strings.Contains(log, "cannot prepare a commit log file")
		if spare {
			disk.failNext(op, "/wal/")
		}
		return spare || !victim.Running(), fmt.Sprint(err)
	}))
	code, err := victim.AwaitEnd(ctx)
	must(err)
	disk.failNext(op, "")
	if code != consensus.ExitStorage {
		t.Errorf("the node ended with exit code %d, want %d", code, consensus.ExitStorage)
	}
	for _, p := range led {
		must(lab.Await(ctx, fmt.Sprintf("another leader of partition %d", p), func(ctx context.Context) (bool, string) {
			leader, err := c.Leader(ctx, other, topic, p)
			return err == nil && leader.ID != victim.ID, fmt.Sprint(leader, err)
		}))
	}
	must(w.AwaitProgress(ctx, 400))

	must(awaitPlugins(ctx, c, 2))
	lost, err := disk.lose(rand.New(rand.NewPCG(*seed, 23)))
	must(err)
	must(victim.Start())
	must(victim.AwaitReady(ctx))
	must(w.AwaitProgress(ctx, 200))
	must(w.Stop(ctx))
	for _, n := range c.Nodes() {
		must(n.AwaitTopic(ctx, topic, 3))
		must(w.Verify(ctx, n.Client))
	}
	t.Logf("%s: %d pages lost, %d records acknowledged, longest gap %v", backend, lost, w.Acked(), w.LongestGap())
}

// TestFailedSyncOfMetadataLog fails a sync of a node's metadata log, restarts the node and later cuts the power. The
// second process can read the data that the first failed to sync, and must rewrite it before relying on it. A failed write
// stops the node too.
func TestFailedSyncOfMetadataLog(t *testing.T) {
	for _, backend := range []string{"solo", "etcd-raft", "hashicorp-raft"} {
		t.Run(backend, func(t *testing.T) { failMetadataLog(t, backend) })
	}
}

func failMetadataLog(t *testing.T, backend string) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	w := newWorld(t, backend)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%v\n%s", err, w.cluster.Logs(40))
		}
	}
	failCreation := func(op operation, topic string) {
		w.fs.failNext(op, ".seg")
		creating, stop := context.WithCancel(ctx)
		defer stop()
		w.node.Watch(creating, stop)
		// That is more than a page of records, since a later write would repair a single page.
		if _, err := kadm.NewClient(producer(t, w.cluster)).CreateTopic(creating, 150, 1, nil, topic); err == nil {
			t.Fatalf("the topic was created in spite of a failed %s", op)
		}
		code, err := w.node.AwaitEnd(ctx)
		must(err)
		if code != consensus.ExitStorage {
			t.Errorf("after a failed %s the node ended with exit code %d, want %d", op, code, consensus.ExitStorage)
		}
		must(awaitPlugins(ctx, w.cluster, 0))
	}
	const large = "large"
	failCreation(opSync, large)

	w.start(ctx)
	topics := []string{large}
	for i := range 5 {
		topics = append(topics, fmt.Sprintf("later-%d", i))
		must(w.cluster.CreateTopic(ctx, w.node, topics[len(topics)-1], 1, 1, nil))
	}
	for _, topic := range topics {
		must(w.node.AwaitTopic(ctx, topic, 1))
	}
	w.produceUntilCut(ctx, 0, "")
	w.restart(ctx, 0)
	for _, topic := range topics {
		must(w.node.AwaitTopic(ctx, topic, 1))
	}
	w.check(ctx)
	failCreation(opWrite, "unwritten")
}

// awaitPlugins waits until the given number of plugins is left.
func awaitPlugins(ctx context.Context, c *lab.Cluster, left int) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	return lab.Await(ctx, fmt.Sprintf("%d plugins to be left", left), func(context.Context) (bool, string) {
		pids, err := c.Plugins()
		return err == nil && len(pids) == left, fmt.Sprint(pids, err)
	})
}
