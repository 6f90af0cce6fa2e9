//go:build integration

package cluster

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/snapshotfile"
	"github.com/quorate/quorate/test/must"
)

// savedOnLoglets waits until every topic is on a loglet whose members all keep up, and leaves a backup of that state
// in file. It returns the loglets of the topics.
func savedOnLoglets(ctx context.Context, t *testing.T, c *lab.Cluster, file string, topics ...string) (ids []consensus.GroupID) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	must.NoError(t, lab.Await(ctx, "the topics to be on their backends", func(ctx context.Context) (bool, string) {
		if _, errs, err := c.Run(ctx, "consensus", "snapshot", "save", file); err != nil {
			return false, fmt.Sprint(err, errs)
		}
		img, err := snapshotfile.Read(file)
		must.NoError(t, err)
		ids = nil
		for _, name := range topics {
			topic, _ := img.Topic(name)
			p := topic.Partitions[0]
			if !p.OnLoglet() || p.Slot.Stage != metadata.Carried || p.Leader == metadata.NoLeader || len(p.ISR) < len(p.Replicas) {
				return false, fmt.Sprintf("%s is %+v in slot %+v", name, p, p.Slot)
			}
			ids = append(ids, p.Slot.Loglet)
		}
		return true, ""
	}))
	return ids
}

// Topics on both backends, with replicas on an observer, go through a change of backend, a restore, a recovery and a promotion.
//
//test:long
func TestTopicsThroughOfflineCommands(t *testing.T) {
	c := start(t, lab.Options{Backend: "etcd-raft", Nodes: 3, Kafka: map[string]any{"min.insync.replicas": 1}})
	ctx, founders := within(t, 2*time.Minute), c.Nodes()
	observer := grow(ctx, t, c, 1, "observer")
	topics := []string{"alone", "mixed", "founded"}
	for i, replicas := range [][]*lab.Node{observer, {c.Node(2), observer[0], c.Node(1)}, founders} {
		must.NoError(t, c.CreateTopicOn(ctx, topics[i], 1, replicas...))
		must.NoError(t, c.SetReplication(ctx, backends[i%2], topics[i]))
	}
	older, newer := filepath.Join(c.Dir, "older.qa"), filepath.Join(c.Dir, "newer.qa")
	savedOnLoglets(ctx, t, c, older, topics...)

	// The producers continue throughout, so every stop interrupts them.
	var loads []*lab.Workload
	for _, topic := range topics {
		w, err := lab.StartWorkload(ctx, c.Bootstrap(), topic, 1, 200, 1)
		must.NoError(t, err)
		loads = append(loads, w)
	}
	progress := func() {
		t.Helper()
		for _, w := range loads {
			must.NoError(t, w.AwaitProgress(ctx, 50))
		}
	}
	stop := func(nodes ...*lab.Node) {
		t.Helper()
		var g errgroup.Group
		for _, n := range nodes {
			g.Go(func() error { return n.Stop(ctx) })
		}
		must.NoError(t, g.Wait())
	}
	progress()

	t.Log("a change of backend after a crash keeps the records")
	stop(c.Node(2)) // it leads a loglet, so the backup becomes outdated
	must.NoError(t, lab.StartNodes(ctx, c.Node(2)))
	savedOnLoglets(ctx, t, c, newer, topics...)
	progress()
	endNodes(ctx, t, c)
	must.NoError(t, c.Wish(ctx, "hashicorp-raft"))
	offline(ctx, t, c.Nodes(), 0, "The new log is on hashicorp-raft", "snapshot", "restore")
	must.NoError(t, c.Start(ctx))
	progress()
	moved := savedOnLoglets(ctx, t, c, newer, topics...)

	t.Log("a restore replaces the loglets")
	endNodes(ctx, t, c)
	offline(ctx, t, c.Nodes(), 0, "until their consensus backend runs: alone-0, founded-0, mixed-0.", "snapshot", "restore", "--file", older)
	must.NoError(t, c.Start(ctx))
	progress()
	restored := savedOnLoglets(ctx, t, c, newer, topics...)
	if slices.Min(restored) <= slices.Max(moved) {
		t.Errorf("the topics were on the loglets %v, and are on %v after the restore", moved, restored)
	}
	progress()
	for _, w := range loads {
		must.NoError(t, w.Stop(ctx))
		must.NoError(t, w.Verify(ctx, c.Bootstrap()...))
	}

	t.Log("so does a recovery, in which the observer takes no part")
	must.NoError(t, c.AwaitSameLogs(ctx, topics...)) // a recovery keeps only what has reached the survivors
	endNodes(ctx, t, c)
	offline(ctx, t, founders[:1], 0, "that a consensus backend replicated", "recover", "--yes", "--i-understand-that-data-may-be-lost", "--survivor", observer[0].DataDir())
	must.NoError(t, lab.StartNodes(ctx, c.Node(1), observer[0]))
	recovered := savedOnLoglets(ctx, t, c, newer, "alone")
	must.NoError(t, c.Node(1).AwaitTopic(ctx, "mixed", 2))
	must.NoError(t, c.Node(1).AwaitTopic(ctx, "founded", 1))   // after a crash, the election first waits for the other replicas
	must.NoError(t, c.SetReplication(ctx, lab.ISR, "founded")) // one of its three replicas is not a majority
	for _, w := range loads {
		must.NoError(t, w.Verify(ctx, c.Node(1).Client))
	}

	t.Log("a promotion keeps the observer's replica id, and so its loglet")
	says(ctx, t, c, true, "", "consensus", "promote", "--admin", c.Node(1).Admin, "4")
	stop(observer...)
	must.NoError(t, lab.StartNodes(ctx, observer...))
	if promoted := savedOnLoglets(ctx, t, c, newer, "alone"); promoted[0] != recovered[0] || recovered[0] == restored[0] {
		t.Errorf("the loglet was %d, then %d after the recovery, and %d after the promotion", restored[0], recovered[0], promoted[0])
	}
	must.NoError(t, loads[0].Verify(ctx, c.Node(1).Client))
}
