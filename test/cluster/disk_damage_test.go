//go:build integration

package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/must"
)

// rotting is a cluster with a topic of each kind of replication. Each record is a batch, and names its offset.
type rotting struct {
	*testing.T
	c       *lab.Cluster
	topics  []string
	written int
}

func rotValue(offset int) string { return fmt.Sprintf("pay-%04d-%s", offset, strings.Repeat("x", 200)) }

func newRotting(ctx context.Context, t *testing.T, backend string, nodes int) *rotting {
	r := &rotting{T: t, topics: []string{"isr"}}
	r.c = start(t, lab.Options{Backend: backend, Nodes: nodes, Kafka: map[string]any{"offsets.topic.num.partitions": 1}})
	configs := map[string]*string{"internal.segment.bytes": new("4096"), "index.interval.bytes": new("512"), "quorate.replication": new("isr")}
	must.NoError(t, r.c.CreateTopic(ctx, r.c.Node(1), "isr", 1, int16(nodes), configs))
	if nodes > 1 {
		r.topics, configs["quorate.replication"] = append(r.topics, "agreed"), &backend
		must.NoError(t, r.c.CreateTopic(ctx, r.c.Node(1), "agreed", 1, 3, configs))
		must.NoError(t, r.c.AwaitReplication(ctx, backend, "agreed"))
	}
	r.produce(ctx, 50)
	return r
}

func (r *rotting) client(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(r.c.Bootstrap()...), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	must.NoError(r.T, err)
	return client
}

func (r *rotting) produce(ctx context.Context, count int) {
	client := r.client()
	defer client.Close()
	for range count {
		for _, topic := range r.topics {
			must.NoError(r.T, client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(rotValue(r.written))}).FirstErr())
		}
		r.written++
	}
}

// find waits until a node's segments hold a text, and returns its place.
func (r *rotting) find(ctx context.Context, n *lab.Node, topic, text string) (file string, at int) {
	r.Helper()
	must.NoError(r.T, lab.Await(ctx, fmt.Sprintf("%.8s in %s on node %d", text, topic, n.ID), func(context.Context) (bool, string) {
		names, err := filepath.Glob(filepath.Join(n.DataDir(), topic+"-0", "*.log"))
		for _, file = range names {
			content, _ := os.ReadFile(file) // a repair may be replacing it
			if at = bytes.Index(content, []byte(text)); at >= 0 {
				return true, ""
			}
		}
		return false, fmt.Sprint(err)
	}))
	return file, at
}

func (r *rotting) flip(ctx context.Context, n *lab.Node, topic, text string) {
	r.Helper()
	name, at := r.find(ctx, n, topic, text)
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	must.NoError(r.T, err)
	_, err = f.WriteAt([]byte{text[4] ^ 1}, int64(at+4))
	must.NoError(r.T, errors.Join(err, f.Close()))
}

// wantRecords reads the offsets [from, to) without checking CRCs, as kcat does.
func (r *rotting) wantRecords(ctx context.Context, topic string, from, to int) {
	r.Helper()
	client := r.client(kgo.DisableFetchCRCValidation(), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(int64(from))}}))
	defer client.Close()
	for from < to {
		for _, got := range client.PollRecords(ctx, to-from).Records() {
			if string(got.Value) != rotValue(from) {
				r.Fatalf("%s: got %.8s at offset %d, want offset %d", topic, got.Value, got.Offset, from)
			}
			from++
		}
		must.NoError(r.T, ctx.Err())
	}
}

// awaitCommand runs quorate until it has an outcome and prints a text.
func (r *rotting) awaitCommand(ctx context.Context, succeeds bool, text, command string) {
	r.Helper()
	must.NoError(r.T, lab.Await(ctx, command+" to print "+text, func(ctx context.Context) (bool, string) { return r.try(ctx, succeeds, text, command) }))
}

func (r *rotting) command(ctx context.Context, succeeds bool, text, command string) {
	r.Helper()
	ok, out := r.try(ctx, succeeds, text, command)
	r.Logf("quorate %s\n%.1500s", command, out)
	if !ok {
		r.Fatalf("want success %v and %q", succeeds, text)
	}
}

func (r *rotting) try(ctx context.Context, succeeds bool, text, command string) (bool, string) {
	stdout, stderr, err := r.c.Run(ctx, append(strings.Fields(command), "-b", strings.Join(r.c.Bootstrap(), ","))...)
	return (err == nil) == succeeds && strings.Contains(stdout+stderr, text), stderr + stdout
}

func (r *rotting) leader(ctx context.Context, topic string) (n *lab.Node) {
	must.NoError(r.T, lab.Await(ctx, "a leader of "+topic, func(ctx context.Context) (bool, string) {
		var err error
		n, err = r.c.Leader(ctx, r.c.Node(1), topic, 0)
		return err == nil && n != nil, fmt.Sprint(err)
	}))
	return n
}

func (r *rotting) wantHealed(ctx context.Context) {
	r.Helper()
	for _, topic := range r.topics {
		r.wantRecords(ctx, topic, 0, r.written)
	}
	must.NoError(r.T, r.c.AwaitSameLogs(ctx, r.topics...))
	r.awaitCommand(ctx, true, "no-damage", "cluster health")
}

func TestDiskDamageIsRepaired(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			ctx := within(t, 4*time.Minute)
			r := newRotting(ctx, t, backend, 3)
			r.underAReader(ctx)
			r.onEveryRunningNode(ctx)
			r.onEveryStoppedNode(ctx)
			r.withoutACopy(ctx)
			r.onTheReplicaThatStays(ctx)
		})
	}
}

func TestDiskDamageOnASingleNode(t *testing.T) {
	ctx := within(t, 2*time.Minute)
	r := newRotting(ctx, t, backends[0], 1)
	r.withoutACopy(ctx)
	r.afterASharedCheck(ctx)
}

// afterASharedCheck damages a record that has just been served, and is large enough for fetches to share its check.
func (r *rotting) afterASharedCheck(ctx context.Context) {
	must.NoError(r.T, r.c.CreateTopic(ctx, r.c.Node(1), "large", 1, 1, nil))
	client := r.client()
	defer client.Close()
	must.NoError(r.T, client.ProduceSync(ctx, &kgo.Record{Topic: "large", Value: []byte(strings.Repeat(rotValue(0), 500))}).FirstErr())
	const consume = "consume large --offset 0 -n 1"
	r.command(ctx, true, rotValue(0), consume)
	r.flip(ctx, r.c.Node(1), "large", rotValue(0))
	must.NoError(r.T, sleep.OrError(ctx, time.Second)) // the window that damage.md states
	r.command(ctx, false, "damaged", consume)
}

// underAReader damages an old and the active segment of a leader that has served them before.
func (r *rotting) underAReader(ctx context.Context) {
	for _, topic := range r.topics {
		r.wantRecords(ctx, topic, 0, r.written)
		leader := r.leader(ctx, topic)
		r.flip(ctx, leader, topic, rotValue(r.written-1))
		r.wantRecords(ctx, topic, 0, r.written)
		r.find(ctx, leader, topic, rotValue(r.written-1))
		must.NoError(r.T, lab.Await(ctx, "another leader of "+topic, func(ctx context.Context) (bool, string) { return r.leader(ctx, topic) != leader, "" }))
		r.flip(ctx, r.leader(ctx, topic), topic, rotValue(3))
	}
	r.wantHealed(ctx)
}

func (r *rotting) onEveryRunningNode(ctx context.Context) {
	for _, n := range r.c.Nodes() {
		r.flip(ctx, n, "isr", rotValue(n.ID))
	}
	r.command(ctx, true, "repaired ", "cluster scrub isr --bytes-per-second 50000000")
	must.NoError(r.T, r.c.AwaitSameLogs(ctx, "isr"))

	for _, n := range r.c.Nodes() {
		r.flip(ctx, n, "agreed", rotValue(n.ID))
	}
	client := r.client()
	defer client.Close()
	for _, interval := range []string{"1000", "0"} {
		_, err := kadm.NewClient(client).AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.scrub.interval.ms", Value: &interval}})
		must.NoError(r.T, err)
		for _, n := range r.c.Nodes() {
			r.find(ctx, n, "agreed", rotValue(n.ID))
		}
	}
}

// onEveryStoppedNode also damages each replica of the committed offsets. The commit log restores those of the
// killed nodes, and the coordinator may meet the other.
func (r *rotting) onEveryStoppedNode(ctx context.Context) {
	r.produce(ctx, 5)
	client := r.client()
	defer client.Close()
	groups := []string{"group-one", "group-two", "group-three"}
	for _, group := range groups {
		must.NoError(r.T, kadm.NewClient(client).CommitAllOffsets(ctx, group, kadm.Offsets{"isr": {0: {Topic: "isr", At: 7, LeaderEpoch: -1}}}))
	}
	for _, n := range r.c.Nodes() {
		r.find(ctx, n, "__consumer_offsets", groups[2])
		r.find(ctx, n, "agreed", rotValue(r.written-1))
	}
	must.NoError(r.T, errors.Join(r.c.Node(1).Stop(ctx), r.c.Node(2).Kill(), r.c.Node(3).Kill()))
	for _, topic := range r.topics {
		must.NoError(r.T, func(name string, at int) error { return os.Truncate(name, int64(at)) }(r.find(ctx, r.c.Node(1), topic, rotValue(r.written-2))))
		name, _ := r.find(ctx, r.c.Node(2), topic, rotValue(20))
		must.NoError(r.T, os.Remove(name))
		r.flip(ctx, r.c.Node(3), topic, rotValue(8))
	}
	for i, n := range r.c.Nodes() {
		r.flip(ctx, n, "__consumer_offsets", groups[i])
	}
	must.NoError(r.T, r.c.Start(ctx))
	for _, group := range groups {
		must.NoError(r.T, lab.Await(ctx, "the offset of "+group, func(ctx context.Context) (bool, string) {
			offsets, err := kadm.NewClient(client).FetchOffsets(ctx, group)
			return offsets["isr"][0].At == 7, fmt.Sprint(offsets, err)
		}))
	}
	r.awaitCommand(ctx, true, `"intact": true`, "cluster scrub -o json")
	r.wantHealed(ctx)
}

func (r *rotting) withoutACopy(ctx context.Context) {
	for _, topic := range r.topics {
		for _, n := range r.c.Nodes() {
			r.flip(ctx, n, topic, rotValue(30))
		}
		r.command(ctx, false, "damaged", "consume "+topic+" --offset 29")
	}
	r.command(ctx, false, "no-copy", "cluster scrub")
	last := r.c.Node(len(r.c.Nodes()))
	must.NoError(r.T, last.Stop(ctx))
	if last.ID > 1 {
		r.command(ctx, false, "may have a good copy", "cluster skip-damage isr --partition 0 --offsets 30-30")
	}
	must.NoError(r.T, lab.StartNodes(ctx, last))
	r.produce(ctx, 1)
	for _, topic := range r.topics {
		skip := "cluster skip-damage " + topic + " --partition 0 --offsets "
		r.awaitCommand(ctx, false, skip+"30-30", "cluster health -o json")
		r.wantRecords(ctx, topic, 0, 30)
		r.wantRecords(ctx, topic, 31, r.written)
		r.command(ctx, false, "not known to be damaged", skip+"0-29")
		r.command(ctx, true, "skipped", skip+"30-30")
		r.command(ctx, true, rotValue(29)+"\n"+rotValue(31), "consume "+topic+" --offset 29 -n 2")
	}
	r.awaitCommand(ctx, true, "has set aside", "cluster health")
}

// onTheReplicaThatStays removes the two good replicas before the damage has been found.
func (r *rotting) onTheReplicaThatStays(ctx context.Context) {
	client := r.client()
	defer client.Close()
	var moves kadm.AlterPartitionAssignmentsReq
	for _, topic := range r.topics {
		r.flip(ctx, r.c.Node(1), topic, rotValue(12))
		moves.Assign(topic, 0, []int32{1})
	}
	moved, err := kadm.NewClient(client).AlterPartitionAssignments(ctx, moves)
	must.NoError(r.T, errors.Join(err, moved.Error()))
	for _, topic := range r.topics {
		for _, n := range r.c.Node(1).Others() {
			must.NoError(r.T, lab.Await(ctx, "the space of "+topic+" to be freed", func(context.Context) (bool, string) {
				left, err := filepath.Glob(filepath.Join(n.DataDir(), topic+"-0*", "partition.metadata"))
				return len(left) == 0, fmt.Sprint(left, err)
			}))
		}
		r.wantRecords(ctx, topic, 0, 30)
	}
}
