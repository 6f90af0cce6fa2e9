//go:build integration

package cluster

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/test/must"
)

// Removing the labels stands in for a kill between a partition's first entry and the metadata of its join.
func TestDiskUnlabeledRecordsOutliveAnUncleanElection(t *testing.T) {
	withTally(t, lab.Options{Nodes: 1, Joinable: true, TopicLimits: noCheckpoints}, func(ctx context.Context, _ *testing.T, c tally) {
		c.wantUnlabeledRecordsKept(ctx, c.Backend)
	})
}

//test:long
func TestDiskUnlabeledRecordsInAnExternalLog(t *testing.T) {
	p := newPuppet(t, "outsider", fixed)
	c := tally{start(t, lab.Options{
		Backend: "etcd-raft", Nodes: 1, Joinable: true, Sections: map[string]lab.Section{p.name: p.section}, TopicLimits: noCheckpoints,
	}), t, map[string]int{}}
	c.wantUnlabeledRecordsKept(within(t, time.Minute), p.name)
}

// wantUnlabeledRecordsKept brings two members back after an unclean election. Only one has records in its backend's log.
func (c tally) wantUnlabeledRecordsKept(ctx context.Context, backend string) {
	t, elected, others := c.t, c.Node(1), grow(ctx, c.t, c.Cluster, 2, "observer")
	holder, empty := others[0], others[1]
	c.create(ctx, "a", backend, holder, empty, elected)
	c.stopEach(ctx, empty)
	c.write(ctx)
	endNodes(ctx, t, c.Cluster)
	must.NoError(t, lab.StartNodes(ctx, elected))
	c.electUnclean(ctx, elected, "a")
	c.write(ctx)

	var labels []string // a member that was stopped before it saw the join has none
	for _, n := range others {
		found, err := filepath.Glob(filepath.Join(n.TopicsDir(backend), "current", "groups", "*.labels"))
		must.NoError(t, err)
		labels = append(labels, found...)
	}
	if len(labels) == 0 {
		t.Fatal("no member has labels")
	}
	for _, file := range labels {
		must.NoError(t, os.Remove(file))
	}
	must.NoError(t, lab.StartNodes(ctx, others...))
	for n, want := range map[*lab.Node]bool{holder: true, empty: false} {
		must.NoError(t, lab.Await(ctx, "the backend's directory to go", func(context.Context) (bool, string) {
			_, err := os.Stat(filepath.Join(n.TopicsDir(backend), "current"))
			return os.IsNotExist(err), n.TopicsDir(backend)
		}))
		entries := c.asideOn(ctx, n)
		if got := slices.ContainsFunc(entries, func(e adminrpc.Aside) bool { return e.Kind == adminrpc.BackendLog }); got != want {
			t.Errorf("node %d has set aside %+v; want a backend's log: %t", n.ID, entries, want)
		}
	}
	c.verify(ctx)
}
