//go:build integration

package upgrade

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

// The samples of the third release hold all that those of the second do, after a switch of backends and on consensus
// topics, and a share group.
func TestThirdReleaseSamples(t *testing.T) {
	eachSample(t, thirdRelease, 5, func(t *testing.T, binary, name, archive string) {
		s := startSample(t, binary, archive)
		s.otherTopics = []string{"jobs"}
		ctx := within(t, 2*time.Minute)
		s.checkBackends(ctx, t, name)
		if *record {
			recordContents(t, s.Cluster, archive)
			return
		}
		s.checkAll(ctx, t, archive, 5)
		raiseLevel(ctx, t, s.Cluster)
		s.checkJobs(ctx, t)
		wantNothingAside(ctx, t, s.Cluster)
	})
}

// checkJobs checks the topic jobs and its share group, which accepts the remaining records.
func (s sample) checkJobs(ctx context.Context, t *testing.T) {
	t.Helper()
	wantLines(t, "jobs", strings.Fields(quorate(ctx, t, s.Cluster, "consume", "jobs", "-e")), numbered("", 100)...)
	wantLines(t, "jobs of the share group", strings.Fields(quorate(ctx, t, s.Cluster, "consume", "jobs", "--share", "workers", "-e")), numbered("", 100)[40:]...)
	if settings := strings.Join(strings.Fields(quorate(ctx, t, s.Cluster, "group", "settings", "workers")), " "); !strings.Contains(settings, "share.auto.offset.reset earliest") {
		t.Errorf("the share group has lost its setting: %s", settings)
	}
}

// checkBackends waits until the sample with a name is healthy, and runs each log on the backend that it was left on.
func (s sample) checkBackends(ctx context.Context, t *testing.T, name string) {
	t.Helper()
	health := quorate(ctx, t, s.Cluster, "cluster", "health", "--wait", "--timeout", "3m")
	if strings.Contains(name, "-four-") != strings.Contains(strings.ToLower(health), "observer") {
		t.Errorf("want an observer only among four nodes:\n%s", health)
	}
	if family, _, replicated := strings.Cut(name, "-raft"); replicated {
		s.Backend = family + "-raft"
		must.NoError(t, s.AwaitBackend(ctx, s.Backend))
		must.NoError(t, s.AwaitReplication(ctx, s.Backend, "orders", "table", "ledger", "__consumer_offsets", "__transaction_state"))
		must.NoError(t, s.AwaitReplication(ctx, otherBackend(s.Cluster), "jobs"))
	}
}

// quorate runs a command that must succeed, and returns its output.
func quorate(ctx context.Context, t *testing.T, c *lab.Cluster, args ...string) string {
	t.Helper()
	out, errs, err := c.Run(ctx, append(args, "--bootstrap", strings.Join(c.Bootstrap(), ","))...)
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", strings.Join(args, " "), err, out, errs)
	}
	return out
}

func wantNothingAside(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	if list := quorate(ctx, t, c, "aside", "list", "-o", "json"); strings.TrimSpace(list) != "[]" {
		t.Errorf("the upgrade has set records aside: %s", list)
	}
}

// A cluster of the third release, with a consensus topic and a group on in-sync replicas, is upgraded under load, and one
// node is rolled back on the way. At the new level it refuses an emptied disk, even if that node starts first.
//
//test:dist
func TestRollingUpgradeFromThirdRelease(t *testing.T) {
	t.Parallel()
	for _, backend := range []string{"etcd-raft", "hashicorp-raft"} {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			upgradeWithConsensusTopic(t, lab.Options{Backend: backend}, released(t, thirdRelease), 5)
		})
	}
}

func upgradeWithConsensusTopic(t *testing.T, opts lab.Options, old string, oldLevel int16) {
	opts.Binary, opts.Nodes = current, 3
	opts.Kafka = map[string]any{"offsets.topic.num.partitions": 2, "group.initial.rebalance.delay.ms": 0}
	c, backend := cluster(t, opts), opts.Backend
	for _, n := range c.Nodes() {
		n.Binary = old
	}
	ctx := within(t, 3*time.Minute)
	must.NoError(t, c.Start(ctx))
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), topicName, partitions, 3, map[string]*string{lab.ReplicationSetting: &backend}))
	must.NoError(t, c.AwaitReplication(ctx, backend, topicName))
	w, err := lab.StartWorkload(ctx, c.Bootstrap(), topicName, partitions, 300, 2)
	must.NoError(t, err)
	group, err := lab.StartConsumers(ctx, c.Bootstrap(), "readers", topicName, 2)
	must.NoError(t, err)

	replace(ctx, t, c, w, 1, current)
	decideEverywhere(ctx, t, c, "one of three")
	replace(ctx, t, c, w, 2, current)
	replace(ctx, t, c, w, 1, old)
	replace(ctx, t, c, w, 3, current)
	if oldLevel < metadata.LatestFeatureLevel {
		refusesUpgrade(ctx, t, c, "broker 1 only supports")
	}
	replace(ctx, t, c, w, 1, current)
	levels(ctx, t, c, oldLevel)
	raiseLevel(ctx, t, c)
	must.NoError(t, c.AwaitReplication(ctx, backend, topicName))
	must.NoError(t, w.AwaitEveryPartition(ctx))
	verifyWorkload(ctx, t, c, w, group)
	wantNothingAside(ctx, t, c)

	refusesEmptiedDisk(ctx, t, c)
	must.NoError(t, w.Verify(ctx, c.Node(1).Client))
}

// refusesEmptiedDisk stops the nodes in turn, empties the disk of the last, and starts that one first.
func refusesEmptiedDisk(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	for _, n := range c.Nodes() {
		must.NoError(t, n.Stop(ctx))
	}
	emptied := c.Node(3)
	must.NoError(t, os.RemoveAll(emptied.DataDir()))
	must.NoError(t, emptied.Start())
	must.NoError(t, emptied.AwaitAdmin(ctx))
	must.NoError(t, lab.StartNodes(ctx, emptied.Others()...))
	const configError = 78
	code, err := emptied.AwaitEnd(ctx)
	if created, _ := filepath.Glob(filepath.Join(emptied.DataDir(), topicName+"-*")); err != nil || code != configError || len(created) > 0 {
		t.Fatalf("the emptied node ended with %d, %v, and has the partitions %s; want it refused", code, err, created)
	}
	must.NoError(t, c.Node(1).AwaitTopic(ctx, topicName, 2))
}
