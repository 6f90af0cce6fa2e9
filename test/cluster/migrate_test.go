//go:build integration

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

// A cluster with topics, settings, records and a group moves from one backend to
// the other and back. Clients find the same topic ids, offsets and positions.
//
//test:long
func TestMoveBetweenBackends(t *testing.T) {
	c := start(t, lab.Options{Backend: backends[0], Nodes: 3})
	ctx := within(t, 3*time.Minute)
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), "moved", 3, 3, map[string]*string{"retention.ms": new("86400000")}))
	w, err := lab.StartWorkload(ctx, c.Bootstrap(), "moved", 3, 500, 1)
	must.NoError(t, err)
	must.NoError(t, w.AwaitProgress(ctx, 300))
	must.NoError(t, w.Stop(ctx))
	consumeGroup(ctx, t, c, "moved", "movers", 100)
	older := filepath.Join(c.Dir, "older.qa")
	if out, errs, err := c.Run(ctx, "consensus", "snapshot", "save", older); err != nil {
		t.Fatalf("snapshot save: %v\n%s%s", err, out, errs)
	}
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), "younger", 1, 3, nil))
	setOnBrokers(ctx, t, c)
	before := whatClientsSee(ctx, t, c.Bootstrap()...)
	for _, to := range []string{backends[1], backends[0]} {
		move(ctx, t, c, to, older)
		for _, n := range c.Nodes() {
			must.NoError(t, n.AwaitTopic(ctx, "moved", 3))
			must.NoError(t, w.Verify(ctx, n.Client))
		}
		if after := whatClientsSee(ctx, t, c.Bootstrap()...); !maps.Equal(after, before) {
			t.Errorf("on %s clients see %v, want %v", to, after, before)
		}
	}
	client, err := lab.Client(c.Bootstrap()...)
	must.NoError(t, err)
	defer client.Close()
	must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "moved", Value: []byte("999999")}).FirstErr())
}

// setOnBrokers changes one per-broker setting and one cluster-wide setting.
func setOnBrokers(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	client, err := lab.Client(c.Bootstrap()...)
	must.NoError(t, err)
	defer client.Close()
	adm := kadm.NewClient(client)
	for _, x := range []struct {
		name, value string
		brokers     []int32
	}{{"log.cleaner.threads", "2", []int32{3}}, {"max.connections", "900", nil}} {
		altered, err := adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: x.name, Value: &x.value}}, x.brokers...)
		must.NoError(t, err)
		for _, a := range altered {
			must.NoError(t, a.Err)
		}
	}
}

// The nodes have founded a cluster of their own before they restore, and a node that joins knows only the restored one.
//
//test:long
func TestRestoreOnNewMachines(t *testing.T) {
	old, c := start(t, lab.Options{Backend: backends[0], Nodes: 3}), start(t, lab.Options{Backend: backends[0], Nodes: 3})
	ctx, file := within(t, time.Minute), filepath.Join(t.TempDir(), "metadata.qa")
	must.NoError(t, old.CreateTopic(ctx, old.Node(1), "moved", 1, 3, nil))
	says(ctx, t, old, true, "", "consensus", "snapshot", "save", file)
	endNodes(ctx, t, old)
	endNodes(ctx, t, c)
	must.NoError(t, c.SetBackend(backends[1]))
	offline(ctx, t, c.Nodes(), 0, "The new log is on "+backends[1], "snapshot", "restore", "--file", file)
	must.NoError(t, lab.StartNodes(ctx, c.Nodes()...))
	must.NoError(t, c.Node(1).AwaitTopic(ctx, "moved", 3))
	added := grow(ctx, t, c, 1, "voter")[0]
	for _, n := range []*lab.Node{added, c.Node(1)} {
		must.NoError(t, n.Stop(ctx))
		must.NoError(t, lab.StartNodes(ctx, n))
	}
}

// move stops the cluster, migrates its metadata and restarts it on the given backend. The metadata must be unchanged
// apart from what a restore renews, and an export that predates a topic must name that topic in a dry run.
func move(ctx context.Context, t *testing.T, c *lab.Cluster, to, older string) {
	t.Helper()
	for _, n := range c.Nodes() {
		must.NoError(t, n.Stop(ctx))
	}
	name := "export-to-" + to
	file := func(n *lab.Node) string { return filepath.Join(n.Dir, name) }
	lingering(ctx, t, c.Nodes(), "exported to", "export", "--file", name)
	must.NoError(t, c.SetBackend(to))
	offline(ctx, t, c.Nodes(), 0, "younger-0", "snapshot", "restore", "--file", older, "--dry-run", "--timeout", "30s")
	offline(ctx, t, c.Nodes(), 0, "The new log is on "+to, "snapshot", "restore", "--file", name)
	again := func(n *lab.Node) string { return file(n) + "-again" }
	lingering(ctx, t, c.Nodes(), "exported to", "export", "--file", name+"-again")
	for _, n := range c.Nodes() {
		if out, errs, err := c.Run(ctx, "consensus", "diff", again(c.Node(1)), again(n)); err != nil {
			t.Errorf("node %d's metadata on %s differs from node 1's: %v\n%s%s", n.ID, to, err, out, errs)
		}
	}
	onlyAhead(ctx, t, c, file(c.Node(1)), again(c.Node(1)))
	must.NoError(t, c.Start(ctx))
}

// onlyAhead checks that nothing differs but the numbers that a restore raises, and the state that it renews: the founding,
// the brokers' registrations, and the leaders.
func onlyAhead(ctx context.Context, t *testing.T, c *lab.Cluster, before, after string) {
	t.Helper()
	out, errs, err := c.Run(ctx, "consensus", "diff", before, after, "-o", "json")
	var found struct{ Differences []metadata.Difference }
	if jsonErr := json.Unmarshal([]byte(out), &found); jsonErr != nil {
		t.Fatalf("diff: %v, %v\n%s%s", err, jsonErr, out, errs)
	}
	raised := map[string]int{}
	for _, d := range found.Differences {
		switch what := d.Kind + " " + d.Field; what {
		case "partition leader epoch", "cluster next broker epoch", "producer ids next":
			raised[what]++
		case "cluster founding", "partition leader", "partition isr", "partition eligible leaders":
		default:
			if d.Kind != "broker" {
				t.Errorf("%s %s was not carried over: %+v", d.Kind, d.Name, d)
			}
		}
	}
	if len(raised) != 3 {
		t.Errorf("raised %v, want leader epochs, the next broker epoch and the next producer id", raised)
	}
}

// whatClientsSee returns a topic's id, setting and end offsets, a broker's settings, and a group's positions.
func whatClientsSee(ctx context.Context, t *testing.T, bootstrap ...string) map[string]string {
	t.Helper()
	client, err := lab.Client(bootstrap...)
	must.NoError(t, err)
	defer client.Close()
	adm := kadm.NewClient(client)
	out := map[string]string{}
	topics, err := adm.ListTopics(ctx, "moved")
	must.NoError(t, err)
	out["id"] = topics["moved"].ID.String()
	configs, err := adm.DescribeTopicConfigs(ctx, "moved")
	must.NoError(t, err)
	for _, r := range configs {
		for _, setting := range r.Configs {
			if setting.Key == "retention.ms" {
				out["retention.ms"] = setting.MaybeValue()
			}
		}
	}
	brokers, err := adm.DescribeBrokerConfigs(ctx, 3)
	must.NoError(t, err)
	for _, r := range brokers {
		for _, setting := range r.Configs {
			if setting.Key == "log.cleaner.threads" || setting.Key == "max.connections" {
				out[setting.Key] = setting.MaybeValue() + " from " + setting.Source.String()
			}
		}
	}
	if len(out) != 4 {
		t.Errorf("broker 3 does not show its settings: %v", out)
	}
	ends, err := adm.ListEndOffsets(ctx, "moved")
	must.NoError(t, err)
	must.NoError(t, ends.Error())
	ends.Each(func(o kadm.ListedOffset) { out[fmt.Sprint("end ", o.Partition)] = fmt.Sprint(o.Offset) })
	committed, err := adm.FetchOffsets(ctx, "movers")
	must.NoError(t, err)
	committed.Each(func(o kadm.OffsetResponse) { out[fmt.Sprint("committed ", o.Partition)] = fmt.Sprint(o.At) })
	return out
}
