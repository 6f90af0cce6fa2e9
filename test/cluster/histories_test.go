//go:build integration

package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// startForHistories starts a cluster in which one node can acknowledge, and no checkpoint shows what a killed node had committed.
// Every node has the ten records that it returns, in orders and in idle.
func startForHistories(ctx context.Context, t *testing.T) (_ tally, common []string) {
	t.Helper()
	settings := map[string]any{"min.insync.replicas": 1, "replica.high.watermark.checkpoint.interval.ms": 3_600_000}
	c := tally{start(t, lab.Options{Backend: backends[0], Nodes: 3, Kafka: settings}), t, map[string]int{}}
	for _, topic := range []string{"orders", "idle"} {
		c.create(ctx, topic, lab.ISR, c.Nodes()...)
		common = c.writeValues(ctx, topic, "common", 10)
	}
	must.NoError(t, c.AwaitSameLogs(ctx, "orders", "idle"))
	return c, common
}

// writeValues writes numbered records to a topic, and returns their values.
func (c tally) writeValues(ctx context.Context, topic, prefix string, count int) (values []string) {
	c.t.Helper()
	client, err := lab.Client(c.live()...)
	must.NoError(c.t, err)
	defer client.Close()
	defer context.AfterFunc(ctx, client.Close)() // an idempotent producer does not give up by itself
	var records []*kgo.Record
	for n := range count {
		values = append(values, fmt.Sprint(prefix, n))
		records = append(records, &kgo.Record{Topic: topic, Value: []byte(values[n])})
	}
	must.NoError(c.t, client.ProduceSync(ctx, records...).FirstErr())
	return values
}

// wantValues waits until all nodes are in sync, and expects a topic to serve exactly these values.
func (c tally) wantValues(ctx context.Context, topic string, want ...[]string) {
	c.t.Helper()
	must.NoError(c.t, c.Node(1).AwaitTopic(ctx, topic, 3))
	c.awaitValues(ctx, topic, want...)
}

// awaitValues waits until a topic serves exactly these values.
func (c tally) awaitValues(ctx context.Context, topic string, want ...[]string) {
	c.t.Helper()
	must.NoError(c.t, lab.Await(ctx, "the records of "+topic, func(ctx context.Context) (bool, string) {
		ctx, cancel := context.WithTimeout(ctx, lab.Slack*time.Second)
		defer cancel()
		records, err := lab.ReadPartition(ctx, c.live(), topic, 0)
		var got []string
		for _, r := range records {
			got = append(got, string(r.Value))
		}
		return err == nil && slices.Equal(got, slices.Concat(want...)), fmt.Sprint(got, err)
	}))
}

// wantValuesAside expects a node to have set aside exactly these values of a topic.
func (c tally) wantValuesAside(ctx context.Context, n *lab.Node, topic string, want []string) {
	c.t.Helper()
	var got []string
	for _, e := range c.asideOn(ctx, n) {
		if e.Topic == topic {
			got = append(got, strings.Fields(c.operate(ctx, "aside", "read", e.Name, "--node", fmt.Sprint(n.ID)))...)
		}
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("node %d has set aside %q of %s, want %q", n.ID, got, topic, want)
	}
}

// runFirstAlone restores node 1 without the others, which must be down, and writes to orders.
func (c tally) runFirstAlone(ctx context.Context, records int) []string {
	c.t.Helper()
	offline(ctx, c.t, c.Nodes()[:1], 0, "Restored", "snapshot", "restore", "--without", "2,3")
	must.NoError(c.t, lab.StartNodes(ctx, c.Node(1)))
	values := c.writeValues(ctx, "orders", "new", records)
	c.stopEach(ctx, c.Node(1))
	return values
}

// Nodes 2 and 3 return with records that node 1 has never had. It has continued only one of the two topics.
//
//test:gate /more_after_a_kill
//test:long /(fewer|more)$
func TestSecondRestoreKeepsTheRunningHistory(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		records int
		stop    func(context.Context, *testing.T, *lab.Cluster)
	}{
		"fewer":             {20, stopTogether},
		"more":              {200, stopTogether},
		"more after a kill": {200, endNodes},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := within(t, 2*time.Minute)
			c, common := startForHistories(ctx, t)
			c.stopEach(ctx, c.Node(1))
			old := c.writeValues(ctx, "orders", "old", 50)
			c.writeValues(ctx, "idle", "old", 50)
			tt.stop(ctx, t, c.Cluster)
			continued := c.runFirstAlone(ctx, tt.records)

			offline(ctx, t, c.Nodes(), 0, "10-59", "snapshot", "restore", "--dry-run", "--timeout", "1m")
			offline(ctx, t, c.Nodes(), 0, "orders-0", "snapshot", "restore")
			must.NoError(t, c.Start(ctx))
			c.wantValues(ctx, "orders", common, continued)
			c.wantValues(ctx, "idle", common, old)
			for _, n := range c.Node(1).Others() {
				c.wantValuesAside(ctx, n, "orders", old)
			}
		})
	}
}

// repeatEpoch rewrites a stopped node's replica of orders, as another leader of the same epoch would have written it, and deletes
// the records before start. It returns the values that remain.
func repeatEpoch(t *testing.T, n *lab.Node, start, end int) (values []string) {
	t.Helper()
	l, err := log.Open(filepath.Join(n.DataDir(), "orders-0"), log.DefaultConfig(), slog.New(slog.DiscardHandler))
	must.NoError(t, err)
	epoch := l.EpochAt(0)
	must.NoError(t, l.Truncate(0))
	for offset := range end {
		values = append(values, fmt.Sprint("other", offset))
		b := record.NewBuilder()
		b.Add(time.Now().UnixMilli(), nil, []byte(values[offset]))
		_, err := l.AppendAsLeader(epoch, b.Bytes(), log.AppendOptions{})
		must.NoError(t, err)
	}
	must.NoError(t, l.SetStart(int64(start)), l.Close())
	return values[start:]
}

// The metadata is the same on all nodes, and node 1 has deleted its first batch. Only its later batches show the other history.
//
//test:long
func TestRestoreComparesTheBatchesAfterATrim(t *testing.T) {
	t.Parallel()
	ctx := within(t, 2*time.Minute)
	c, common := startForHistories(ctx, t)
	stopTogether(ctx, t, c.Cluster)
	other := repeatEpoch(t, c.Node(1), 3, 15)

	offline(ctx, t, c.Nodes(), 0, "3-14", "snapshot", "restore", "--dry-run", "--timeout", "1m")
	offline(ctx, t, c.Nodes(), 0, "3-14", "snapshot", "restore")
	must.NoError(t, c.Start(ctx))
	c.wantValues(ctx, "orders", common)
	must.NoError(t, c.AwaitSameLogs(ctx, "orders"))
	c.wantValuesAside(ctx, c.Node(1), "orders", other)
}

// rewriteCompacted replaces a stopped node's replica of orders with ten records, and compacts them. Each batch has two values
// of one key, so that all are rewritten. It returns the values that remain.
func rewriteCompacted(t *testing.T, n *lab.Node, written time.Time, prefix string) (values []string) {
	t.Helper()
	l, err := log.Open(filepath.Join(n.DataDir(), "orders-0"), log.DefaultConfig(), slog.New(slog.DiscardHandler))
	must.NoError(t, err)
	epoch := l.EpochAt(0)
	must.NoError(t, l.Truncate(0))
	for key := range 5 {
		values = append(values, fmt.Sprint(prefix, key))
		b := record.NewBuilder()
		b.Add(written.UnixMilli(), fmt.Append(nil, key), make([]byte, 20<<10)) // a smaller segment is not compacted at once
		b.Add(written.UnixMilli(), fmt.Append(nil, key), []byte(values[key]))
		_, err := l.AppendAsLeader(epoch, b.Bytes(), log.AppendOptions{})
		must.NoError(t, err)
	}
	stats, err := l.Clean(t.Context(), log.CleanPolicy{UpTo: 10, Urgent: true, MapBytes: 1 << 20})
	must.NoError(t, err, l.Close())
	if stats.RecordsKept != 5 {
		t.Fatalf("compaction has kept %d records, want 5", stats.RecordsKept)
	}
	return values
}

// The copies have the same epochs, offsets and timestamps, and compaction has rewritten every batch.
//
//test:long
func TestRestoreComparesCompactedCopies(t *testing.T) {
	t.Parallel()
	ctx := within(t, 2*time.Minute)
	c, _ := startForHistories(ctx, t)
	stopTogether(ctx, t, c.Cluster)
	now := time.Now()
	other := rewriteCompacted(t, c.Node(1), now, "other")
	rewriteCompacted(t, c.Node(2), now, "kept")
	kept := rewriteCompacted(t, c.Node(3), now, "kept")

	offline(ctx, t, c.Nodes(), 0, "0-9", "snapshot", "restore")
	must.NoError(t, c.Start(ctx))
	c.wantValues(ctx, "orders", kept)
	must.NoError(t, c.AwaitSameLogs(ctx, "orders"))
	c.wantValuesAside(ctx, c.Node(1), "orders", other)
}

// Node 1 has the offsets of some groups, but not the last 50 records that they have read. Two have committed no leader epoch.
//
//test:long
func TestAdviceForGroupsThatAreAhead(t *testing.T) {
	t.Parallel()
	ctx := within(t, 2*time.Minute)
	c, _ := startForHistories(ctx, t)
	c.operate(ctx, "consume", "orders", "-g", "validating", "-o", "start", "-e")
	client, err := lab.Client(c.live()...)
	must.NoError(t, err)
	defer client.Close()
	adm := kadm.NewClient(client)
	read, err := adm.FetchOffsets(ctx, "validating")
	must.NoError(t, err)
	last, _ := read.Lookup("orders", 0)
	for group, epoch := range map[string]int32{"validating": last.LeaderEpoch, "early": last.LeaderEpoch, "trusting": -1, "reset": -1} {
		ahead := kadm.Offsets{}
		ahead.AddOffset("orders", 0, last.At+50, epoch)
		must.NoError(t, adm.CommitAllOffsets(ctx, group, ahead))
	}
	c.stopEach(ctx, c.Node(1))
	c.writeValues(ctx, "orders", "old", 50)
	stopTogether(ctx, t, c.Cluster)

	offline(ctx, t, c.Nodes()[:1], 0, "stop the consumers", "snapshot", "restore", "--without", "2,3", "--dry-run")
	offline(ctx, t, c.Nodes()[:1], 0, "Restored", "snapshot", "restore", "--without", "2,3")
	must.NoError(t, lab.StartNodes(ctx, c.Node(1)))
	c.eventually(ctx, "group", "reset", "reset", "--topic", "orders", "--to", "+0")
	if got := c.operate(ctx, "consume", "orders", "-g", "early", "-e"); got != "" {
		t.Errorf("group early reads %q before there is a new record", got)
	}
	want := c.writeValues(ctx, "orders", "new", 80)
	for _, group := range []string{"trusting", "reset", "validating", "early"} {
		if got := strings.Fields(c.operate(ctx, "consume", "orders", "-g", group, "-e")); !slices.Equal(got, want) {
			t.Errorf("group %s reads %q, want %q", group, got, want)
		}
	}
}

// The groups have committed no leader epoch. Some are coordinated by the partition's new leader, and some by another node.
//
//test:long
func TestGroupsGoBackAfterAnUncleanElection(t *testing.T) {
	t.Parallel()
	ctx := within(t, 2*time.Minute)
	c, _ := startForHistories(ctx, t)
	c.create(ctx, "pair", lab.ISR, c.Node(1), c.Node(2))
	c.writeValues(ctx, "pair", "common", 10)
	client, err := lab.Client(c.live()...)
	must.NoError(t, err)
	defer client.Close()
	groups, ahead := strings.Fields("a b c d e f"), kadm.Offsets{}
	ahead.AddOffset("pair", 0, 60, -1)
	for _, group := range groups {
		must.NoError(t, kadm.NewClient(client).CommitAllOffsets(ctx, group, ahead))
	}
	c.stopEach(ctx, c.Node(1))
	c.writeValues(ctx, "pair", "old", 50)
	c.stopEach(ctx, c.Node(2))
	must.NoError(t, lab.StartNodes(ctx, c.Node(1)))
	c.electUnclean(ctx, c.Node(1), "pair")

	want := c.writeValues(ctx, "pair", "new", 80)
	for _, group := range groups {
		if got := strings.Fields(c.operate(ctx, "consume", "pair", "-g", group, "-e")); !slices.Equal(got, want) {
			t.Errorf("group %s reads %q, want %q", group, got, want)
		}
	}
}

// Node 1 is killed, so its own metadata shows it in sync. The group has committed no leader epoch.
//
//test:long
func TestGroupsGoBackAfterARecovery(t *testing.T) {
	t.Parallel()
	ctx := within(t, 2*time.Minute)
	c, _ := startForHistories(ctx, t)
	client, err := lab.Client(c.live()...)
	must.NoError(t, err)
	defer client.Close()
	ahead := kadm.Offsets{}
	ahead.AddOffset("orders", 0, 60, -1)
	must.NoError(t, kadm.NewClient(client).CommitAllOffsets(ctx, "trusting", ahead))
	must.NoError(t, c.Node(1).AwaitTopic(ctx, "__consumer_offsets", 3))
	must.NoError(t, c.Node(1).Kill())
	c.writeValues(ctx, "orders", "old", 50)
	endNodes(ctx, t, c.Cluster)

	recoverNode(ctx, t, c.Node(1), "yes\nlab\n")
	must.NoError(t, lab.StartNodes(ctx, c.Node(1)))
	want := c.writeValues(ctx, "orders", "new", 80)
	if got := strings.Fields(c.operate(ctx, "consume", "orders", "-g", "trusting", "-e")); !slices.Equal(got, want) {
		t.Errorf("the group reads %q, want %q", got, want)
	}
}

// Nodes 2 and 3 were not lost after all, and have run as a cluster of their own.
//
//test:long
func TestAdviceForTwoHistories(t *testing.T) {
	t.Parallel()
	ctx := within(t, 2*time.Minute)
	c, common := startForHistories(ctx, t)
	stopTogether(ctx, t, c.Cluster)
	alone := c.runFirstAlone(ctx, 20)
	must.NoError(t, lab.StartNodes(ctx, c.Node(1).Others()...))
	c.eventually(ctx, "topic", "alter", "orders", "--config", "retention.ms=123456789")
	c.eventually(ctx, "topic", "elect", "--unclean", "orders") // node 1 may have been the last in sync
	theirs := c.writeValues(ctx, "orders", "theirs", 5)
	stopTogether(ctx, t, c.Cluster)

	offline(ctx, t, c.Nodes(), consensus.ExitConfig, "with --history and the id of a node", "snapshot", "restore")
	offline(ctx, t, c.Nodes(), 0, "retention.ms 123456789", "snapshot", "restore", "--history", "2", "--dry-run", "--timeout", "1m")
	offline(ctx, t, c.Nodes(), 0, "The history of node", "snapshot", "restore", "--history", "2,1")
	must.NoError(t, c.Start(ctx))
	c.wantValues(ctx, "orders", common, theirs)
	c.wantValuesAside(ctx, c.Node(1), "orders", alone)

	t.Log("the metadata that was set aside can still be restored")
	files, err := filepath.Glob(filepath.Join(c.Node(1).DataDir(), "consensus", "*.other.export"))
	if len(files) != 1 {
		t.Fatalf("node 1 has the exports %q (%v), want one", files, err)
	}
	stopTogether(ctx, t, c.Cluster)
	offline(ctx, t, c.Nodes(), 0, "retention.ms 123456789", "snapshot", "restore", "--file", files[0])
}

// Node 1 misses a deletion, and has the same last record as the others.
func TestRestoreKeepsRecordsDeleted(t *testing.T) {
	t.Parallel()
	ctx := within(t, time.Minute)
	c, common := startForHistories(ctx, t)
	c.stopEach(ctx, c.Node(1))
	c.eventually(ctx, "topic", "trim", "orders", "--before-offset", "7", "--partition", "0")
	stopTogether(ctx, t, c.Cluster)
	offline(ctx, t, c.Nodes(), 0, "Restored", "snapshot", "restore")
	// Any replica may be elected, and a follower would adopt its leader's start.
	extent, err := log.ReadExtent(disk.OS{}, filepath.Join(c.Node(1).DataDir(), "orders-0"))
	if err != nil || extent.Start != 7 {
		t.Errorf("the log of node 1 starts at %d (%v), want 7", extent.Start, err)
	}
	must.NoError(t, c.Start(ctx))
	c.wantValues(ctx, "orders", common[7:])
	if health := c.operate(ctx, "cluster", "health", "--wait", "--timeout", "1m"); strings.Contains(health, "has set aside") {
		t.Errorf("health warns of the former metadata logs:\n%s", health)
	}
}

// The observer has missed a deletion, and the recovery would discard the only other copy.
//
//test:long
func TestAdviceForAnObserverThatMissedADeletion(t *testing.T) {
	t.Parallel()
	ctx := within(t, 2*time.Minute)
	c, _ := startForHistories(ctx, t)
	observer := grow(ctx, t, c.Cluster, 1, "observer")[0]
	c.create(ctx, "late", lab.ISR, observer, c.Node(2))
	values := c.writeValues(ctx, "late", "late", 60)
	must.NoError(t, c.AwaitSameLogs(ctx, "late"))
	c.stopEach(ctx, observer)
	c.eventually(ctx, "topic", "trim", "late", "--before-offset", "50", "--partition", "0")
	stopTogether(ctx, t, c.Cluster)
	offline(ctx, t, c.Nodes()[:1], consensus.ExitConfig, "late-0 on node 4; stop the surviving nodes and run quorate consensus snapshot restore --without",
		"recover", "--yes", "--i-understand-that-data-may-be-lost", "--survivor", c.Node(2).DataDir(), "--survivor", observer.DataDir())

	survivors := []*lab.Node{c.Node(1), c.Node(2), observer}
	offline(ctx, t, survivors, 0, "Restored", "snapshot", "restore", "--without", "3")
	must.NoError(t, lab.StartNodes(ctx, survivors...))
	must.NoError(t, c.Node(1).AwaitTopic(ctx, "late", 2))
	c.awaitValues(ctx, "late", values[50:])
}

// Node 1 has missed a deletion in a topic that one restore sets aside, and that the next one brings back.
//
//test:long
func TestKeepKeepsRecordsDeleted(t *testing.T) {
	t.Parallel()
	ctx := within(t, 2*time.Minute)
	c, _ := startForHistories(ctx, t)
	archive := c.backUp(ctx)
	c.create(ctx, "late", lab.ISR, c.Nodes()...)
	values := c.writeValues(ctx, "late", "late", 60)
	must.NoError(t, c.AwaitSameLogs(ctx, "late"))
	c.stopEach(ctx, c.Node(1))
	c.eventually(ctx, "topic", "trim", "late", "--before-offset", "50", "--partition", "0")
	stopTogether(ctx, t, c.Cluster)
	offline(ctx, t, c.Nodes(), 0, "Set aside", "snapshot", "restore", "--file", archive)
	offline(ctx, t, c.Nodes(), 0, "Brought back", "snapshot", "restore", "--keep", "late")
	extent, err := log.ReadExtent(disk.OS{}, filepath.Join(c.Node(1).DataDir(), "late-0"))
	if err != nil || extent.Start != 50 {
		t.Errorf("the log of node 1 starts at %d (%v), want 50", extent.Start, err)
	}
	must.NoError(t, c.Start(ctx))
	c.wantValues(ctx, "late", values[50:])
}
