//go:build integration

package cluster

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/corruptioncheck"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/examples"
	"github.com/quorate/quorate/test/must"
)

const stoppedLogPage = "../../docs/operations/repair.md"

// deceived is a cluster with a backend that can be told to lie to one node.
type deceived struct {
	*testing.T
	c    *lab.Cluster
	liar puppet
	// acked holds the acknowledged values of each topic, all of which have one partition.
	acked map[string][]string
}

func newDeceived(t *testing.T, kind, metadataBackend string) *deceived {
	t.Parallel()
	liar := newPuppet(t, "liar", kind)
	c := start(t, lab.Options{Backend: metadataBackend, Nodes: 3, Sections: map[string]lab.Section{liar.name: liar.section}})
	return &deceived{t, c, liar, map[string][]string{}}
}

func (d *deceived) create(ctx context.Context, topic, mechanism string, leader *lab.Node) {
	d.Helper()
	must.NoError(d.T, d.c.CreateTopicOn(ctx, topic, 1, append([]*lab.Node{leader}, leader.Others()...)...))
	must.NoError(d.T, d.c.Move(ctx, mechanism, topic))
	d.produce(ctx, topic, "first")
}

func (d *deceived) try(ctx context.Context, topic, value string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(d.c.Bootstrap()...), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return err
	}
	defer client.Close()
	return client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr()
}

func (d *deceived) produce(ctx context.Context, topic, value string) {
	d.Helper()
	must.NoError(d.T, d.try(ctx, topic, value))
	d.acked[topic] = append(d.acked[topic], value)
}

// produceLiedAbout returns the index of the record's entry. The stop may come before the acknowledgement, but the entry
// is committed, so the record must survive all the same.
func (d *deceived) produceLiedAbout(ctx context.Context, topic, value string) int {
	ctx, cancel := context.WithCancel(ctx)
	var producing sync.WaitGroup
	defer producing.Wait()
	defer cancel()
	producing.Go(func() { _ = d.try(ctx, topic, value) })
	d.acked[topic] = append(d.acked[topic], value)
	return d.lieIndex(ctx)
}

// wantRecords checks that the topics take writes, and that every replica has what was acknowledged and nothing else.
func (d *deceived) wantRecords(ctx context.Context) {
	d.Helper()
	for topic := range d.acked {
		d.produce(ctx, topic, "last")
		records, err := lab.ReadPartition(ctx, d.c.Bootstrap(), topic, 0)
		must.NoError(d.T, err)
		var got []string
		for _, r := range records {
			got = append(got, string(r.Value))
		}
		if got = slices.Compact(got); !slices.Equal(got, d.acked[topic]) { // a retry may repeat a record
			d.Errorf("%s has %q, want %q", topic, got, d.acked[topic])
		}
		must.NoError(d.T, d.c.AwaitSameLogs(ctx, topic))
	}
}

// awaitMetric waits until every node exports a series with a value that matches.
func (d *deceived) awaitMetric(ctx context.Context, series, value string) {
	d.Helper()
	line := regexp.MustCompile("(?m)^" + regexp.QuoteMeta(series) + " " + value + "$")
	for _, n := range d.c.Nodes() {
		must.NoError(d.T, lab.Await(ctx, fmt.Sprintf("%s to be %s on node %d", series, value, n.ID), func(ctx context.Context) (bool, string) {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+"/metrics", nil)
			must.NoError(d.T, err)
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				return false, err.Error()
			}
			defer resp.Body.Close()
			text, err := io.ReadAll(resp.Body)
			return line.Match(text), fmt.Sprint(err)
		}))
	}
}

// awaitRecorded waits until every node has, or no longer has, the file of stopped logs.
func (d *deceived) awaitRecorded(ctx context.Context, want bool) {
	d.Helper()
	for _, n := range d.c.Nodes() {
		must.NoError(d.T, lab.Await(ctx, fmt.Sprintf("%s to exist on node %d: %t", corruptioncheck.FileName, n.ID, want), func(context.Context) (bool, string) {
			_, err := os.Stat(filepath.Join(n.DataDir(), corruptioncheck.FileName))
			return (err == nil) == want, fmt.Sprint(err)
		}))
	}
}

// lieIndex returns the index of the first entry about which the puppet has lied.
func (d *deceived) lieIndex(ctx context.Context) int {
	_, index := d.liar.awaitMet(ctx, d.T, d.c)
	return index
}

// page returns the blocks of commands in a section of the page.
func (d *deceived) page(section string, count int) []examples.Block {
	d.Helper()
	content, err := os.ReadFile(stoppedLogPage)
	must.NoError(d.T, err)
	_, text, _ := strings.Cut(string(content), "## "+section+"\n")
	text, _, _ = strings.Cut(text, "\n##")
	blocks := examples.Blocks(stoppedLogPage, text)
	if len(blocks) != count {
		d.Fatalf("%q in %s has %d blocks of commands, and the test follows %d", section, stoppedLogPage, len(blocks), count)
	}
	return blocks
}

// wantShown compares an output with the one that a block shows, with pairs of a text and its replacement.
func (d *deceived) wantShown(block examples.Block, out string, replace ...string) {
	d.Helper()
	if problem := examples.Mismatch(strings.NewReplacer(replace...).Replace(block.Output), out); problem != "" {
		d.Errorf("%s: %s:\n%s", stoppedLogPage, problem, out)
	}
}

// shell runs commands of the page, with pairs of a text and its replacement.
func (d *deceived) shell(ctx context.Context, commands string, replace ...string) (string, error) {
	for _, n := range d.c.Nodes() {
		replace = append(replace, fmt.Sprintf("node%d:9644", n.ID), n.Admin)
	}
	cmd := exec.CommandContext(ctx, "sh", "-ec", `quorate() { "$BINARY" "$@"; }; `+strings.NewReplacer(replace...).Replace(commands))
	cmd.Dir, cmd.Env = d.c.Dir, append(cmd.Environ(), "BINARY="+binary, "QUORATE_BOOTSTRAP="+strings.Join(d.c.Bootstrap(), ","))
	out, err := cmd.CombinedOutput()
	d.Logf("%s%s", commands, out)
	if err != nil {
		err = fmt.Errorf("%s: %w", commands, err)
	}
	return string(out), err
}

func (d *deceived) run(ctx context.Context, commands string, replace ...string) string {
	d.Helper()
	out, err := d.shell(ctx, commands, replace...)
	must.NoError(d.T, err)
	return out
}

// onEveryNode runs commands at the same time with each node's config file in place of quorate.yaml.
func (d *deceived) onEveryNode(ctx context.Context, commands string) {
	g, ctx := errgroup.WithContext(ctx)
	for _, n := range d.c.Nodes() {
		g.Go(func() error {
			_, err := d.shell(ctx, commands, "quorate.yaml", n.ConfigFile())
			return err
		})
	}
	must.NoError(d.T, g.Wait())
}

// restore follows the page from the stopped nodes to a healthy cluster.
func (d *deceived) restore(ctx context.Context, file string) {
	blocks := d.page("A stopped metadata log", 3)
	d.onEveryNode(ctx, strings.ReplaceAll(blocks[1].Script, "node1.qa", file))
	must.NoError(d.T, d.c.Start(ctx))
	d.run(ctx, blocks[2].Script)
}

// wantUnhealthy runs the page's first command, and returns its output.
func (d *deceived) wantUnhealthy(ctx context.Context, texts ...string) string {
	d.Helper()
	out, err := d.shell(ctx, d.page("A stopped log", 1)[0].Script)
	words := strings.Join(strings.Fields(out), " ")
	for _, text := range append(texts, "logs-agree") {
		if err == nil || !strings.Contains(words, text) {
			d.Fatalf("health ended with %v, want a failure with %q", err, text)
		}
	}
	return out
}

// The backend turns the deletion of one topic into that of another, for one node. That node deletes nothing, the log
// stops everywhere and stays stopped, and the page leads to a working cluster on another backend.
func TestMetadataLogStopsWhenReplicasDiffer(t *testing.T) {
	stopAndRestoreMetadata(t, newDeceived(t, "etcd-raft", "liar"))
}

func stopAndRestoreMetadata(t *testing.T, d *deceived) {
	c, ctx := d.c, within(t, 4*time.Minute)
	d.create(ctx, "orders", lab.ISR, c.Node(1))
	d.create(ctx, "payments", "hashicorp-raft", c.Node(2))
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), "scratch", 1, 3, nil))
	d.awaitMetric(ctx, `quorate_checksum_matches_total{log="metadata"}`, "[1-9].*")
	controller, err := c.AwaitController(ctx)
	must.NoError(t, err)
	victim := controller.Others()[0]
	must.NoError(t, victim.AwaitTopic(ctx, "scratch", 3))
	client, err := lab.Client(controller.Client)
	must.NoError(t, err)
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(ctx)
	must.NoError(t, err)
	scratch, orders := topics["scratch"].ID, topics["orders"].ID

	d.liar.order(t, fmt.Sprintf("swap %d %x %x", victim.ID, scratch[:], orders[:]))
	deleting, cancel := context.WithCancel(ctx)
	defer cancel()
	go kadm.NewClient(client).DeleteTopics(deleting, "scratch") // the stop may come before the answer
	index := d.lieIndex(ctx)
	d.awaitMetric(ctx, `quorate_stopped_logs{log="metadata"}`, "1")
	cancel()
	out := d.wantUnhealthy(ctx, fmt.Sprintf("the metadata log is stopped: the replicas of backend liar differ at index %d. Broker %d reports", index, victim.ID))
	d.wantShown(d.page("A stopped log", 1)[0], out, "my-raft", d.liar.name)

	t.Log("partitions with a leader still work, on every replica")
	d.produce(ctx, "orders", "while stopped")
	d.produce(ctx, "payments", "while stopped")
	must.NoError(t, c.AwaitSameLogs(ctx, "orders"))

	t.Log("the stop survives a restart of all nodes, although the backend no longer lies")
	d.awaitRecorded(ctx, true)
	d.liar.order(t, "")
	endNodes(ctx, t, c)
	for _, n := range c.Nodes() {
		must.NoError(t, n.Start())
	}
	d.awaitMetric(ctx, `quorate_stopped_logs{log="metadata"}`, "1")
	if ready, why := victim.Ready(ctx); ready || !strings.Contains(why, fmt.Sprint("differ at index ", index)) {
		t.Fatalf("ready is %t, and the reason is %q", ready, why)
	}

	t.Log("the page")
	blocks := d.page("A stopped metadata log", 3)
	must.NoError(t, lab.Await(ctx, "the nodes to replay their logs", func(ctx context.Context) (bool, string) {
		out, err = d.shell(ctx, blocks[0].Script)
		return err == nil && strings.Contains(out, fmt.Sprintf("node%d.qa: cluster lab as of entry %d ", victim.ID, index-1)), out
	}))
	d.wantShown(blocks[0], out, "cluster quorate", "cluster lab")
	endNodes(ctx, t, c)
	must.NoError(t, c.Wish(ctx, "etcd-raft"))
	offline(ctx, t, c.Nodes(), consensus.ExitConfig, "you must choose one node's metadata.qa", "snapshot", "restore")
	offline(ctx, t, c.Nodes(), 0, "Dry run", "snapshot", "restore", "--dry-run", "--timeout", "1m", "--file", datadir.MetadataCopyOf(victim.DataDir()))
	d.restore(ctx, fmt.Sprintf("node%d.qa", victim.ID))
	must.NoError(t, c.AwaitBackend(ctx, "etcd-raft"))
	d.awaitRecorded(ctx, false)
	d.create(ctx, "later", lab.ISR, c.Node(3))
	d.wantRecords(ctx)
}

// The backend changes a record for one member of a loglet. In another loglet it withholds the last entry before a
// silence. Both stop while a third goes on, and the page brings their topics back with every acknowledged record.
func TestLogletStopsWhenReplicasDiffer(t *testing.T) {
	stopAndResumeLoglets(t, newDeceived(t, "hashicorp-raft", "etcd-raft"))
}

func stopAndResumeLoglets(t *testing.T, d *deceived) {
	c, ctx := d.c, within(t, 4*time.Minute)
	for i, topic := range []string{"altered", "withheld", "spared"} {
		d.create(ctx, topic, d.liar.name, c.Node(i+1))
	}
	d.awaitMetric(ctx, `quorate_checksum_matches_total{log="loglet"}`, "[1-9].*")

	d.liar.order(t, fmt.Sprintf("swap %d %x %x", awaitLeader(ctx, t, c, "altered").Others()[0].ID, "pay 100", "pay 999"))
	altered := d.produceLiedAbout(ctx, "altered", "pay 100")
	d.awaitMetric(ctx, `quorate_stopped_logs{log="loglet"}`, "1")
	d.liar.order(t, fmt.Sprintf("drop %d %x", awaitLeader(ctx, t, c, "withheld").Others()[0].ID, "pay 200"))
	withheld := d.produceLiedAbout(ctx, "withheld", "pay 200")
	d.awaitMetric(ctx, `quorate_stopped_logs{log="loglet"}`, "2")
	d.wantUnhealthy(ctx,
		fmt.Sprintf("(altered) is stopped: the replicas of backend liar differ at index %d.", altered),
		fmt.Sprintf("(withheld) is stopped: the replicas of backend liar differ at index %d.", withheld))
	d.produce(ctx, "spared", "while the others are stopped")

	t.Log("the stop survives a restart of all nodes, although the backend no longer lies")
	d.awaitRecorded(ctx, true)
	d.liar.order(t, "")
	endNodes(ctx, t, c)
	must.NoError(t, c.Start(ctx))
	d.awaitMetric(ctx, `quorate_stopped_logs{log="loglet"}`, "2")
	d.produce(ctx, "spared", "after a restart")
	must.NoError(t, c.AwaitPartitions(ctx, "without a leader", func(p lab.Partition) bool { return p.Leader < 0 }, "altered", "withheld"))

	t.Log("the page")
	blocks := d.page("A stopped loglet", 3)
	for _, topic := range []string{"altered", "withheld"} {
		d.run(ctx, blocks[0].Script, "payments", topic)
		must.NoError(t, lab.Await(ctx, "the members to report their logs", func(ctx context.Context) (bool, string) {
			out, err := d.shell(ctx, blocks[1].Script, "payments", topic)
			if err == nil {
				d.wantShown(blocks[1], out)
			}
			return err == nil, out
		}))
	}
	d.run(ctx, blocks[2].Script)
	d.awaitRecorded(ctx, false)
	d.wantRecords(ctx)
}

// A restore ends a stopped loglet, and trusts only one of its replicas.
//
//test:long
func TestOfflineCommandsRespectAStoppedLoglet(t *testing.T) {
	d := newDeceived(t, "etcd-raft", "hashicorp-raft")
	c, ctx := d.c, within(t, 4*time.Minute)
	d.create(ctx, "payments", d.liar.name, c.Node(1))
	d.awaitMetric(ctx, `quorate_checksum_matches_total{log="loglet"}`, "[1-9].*")
	d.liar.order(t, fmt.Sprintf("swap %d %x %x", awaitLeader(ctx, t, c, "payments").Others()[0].ID, "pay 100", "pay 999"))
	d.produceLiedAbout(ctx, "payments", "pay 100")
	for _, n := range c.Nodes() {
		must.NoError(t, lab.Await(ctx, fmt.Sprint("the suspects of node ", n.ID), func(context.Context) (bool, string) {
			text, err := os.ReadFile(filepath.Join(n.DataDir(), corruptioncheck.FileName))
			return strings.Contains(string(text), "suspects"), fmt.Sprint(err)
		}))
	}
	d.liar.order(t, "")
	d.run(ctx, d.page("A stopped metadata log", 3)[0].Script)
	endNodes(ctx, t, c)

	d.restore(ctx, "node1.qa")
	d.awaitRecorded(ctx, false)
	d.wantRecords(ctx)
	if out := d.run(ctx, "quorate aside list"); !strings.Contains(out, "payments") {
		t.Error("no replica has set its suspect records aside")
	}
}
