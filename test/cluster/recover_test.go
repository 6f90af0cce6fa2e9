//go:build integration

package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// Two of three nodes are permanently lost with their disks, and the third is recovered. Clients find their topics,
// records and offsets there, and data held only by the lost nodes is reported as lost. A lost node that does come back
// is rejected.
//
//test:gate /hashicorp-raft
//test:long /etcd-raft
func TestRecoverFromLostMajority(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 3, Kafka: map[string]any{"min.insync.replicas": 1}})
			ctx := within(t, 3*time.Minute)
			must.NoError(t, c.CreateTopic(ctx, c.Node(1), "moved", 3, 3, map[string]*string{"retention.ms": new("86400000")}))
			must.NoError(t, c.CreateTopic(ctx, c.Node(1), "elsewhere", 6, 1, nil))
			w, err := lab.StartWorkload(ctx, c.Bootstrap(), "moved", 3, 500, 1)
			must.NoError(t, err)
			must.NoError(t, w.AwaitProgress(ctx, 300))
			must.NoError(t, w.Stop(ctx))
			consumeGroup(ctx, t, c, "moved", "movers", 100)
			must.NoError(t, c.Node(3).AwaitTopic(ctx, "moved", 3))
			must.NoError(t, c.Node(3).AwaitTopic(ctx, "__consumer_offsets", 3))
			before := whatClientsSee(ctx, t, c.Bootstrap()...)
			absent := ledByOthers(ctx, t, c.Node(3), "elsewhere")
			if len(absent) == 0 {
				t.Fatal("no partition is on the lost nodes alone")
			}

			for _, n := range c.Nodes() {
				must.NoError(t, n.Kill())
			}
			must.NoError(t, os.Rename(c.Node(1).DataDir(), filepath.Join(c.Dir, "node-1-as-it-was")))
			must.NoError(t, os.RemoveAll(c.Node(2).DataDir()))
			survivor := c.Node(3)
			refusesToGuess(ctx, t, survivor)
			comparesSurvivors(ctx, t, c, survivor)
			recovered := recoverNode(ctx, t, survivor, "yes\nlab\n")
			for _, want := range append(absent, "What may be lost", "Taken from node 3", "lost nodes (1,2)", "recovered: cluster lab") {
				if !strings.Contains(recovered, want) {
					t.Errorf("recover does not mention %q:\n%s", want, recovered)
				}
			}
			must.NoError(t, survivor.Start())
			must.NoError(t, survivor.AwaitReady(ctx))
			must.NoError(t, survivor.AwaitTopic(ctx, "moved", 1))
			must.NoError(t, survivor.AwaitTopic(ctx, "__consumer_offsets", 1))
			if after := whatClientsSee(ctx, t, survivor.Client); !maps.Equal(after, before) {
				t.Errorf("clients see %v, want %v", after, before)
			}
			must.NoError(t, w.Verify(ctx, survivor.Client))
			if got := ledByOthers(ctx, t, survivor, "elsewhere"); !slices.Equal(got, absent) {
				t.Errorf("partitions without a leader: %v, want %v", got, absent)
			}
			client, err := lab.Client(survivor.Client)
			must.NoError(t, err)
			defer client.Close()
			must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "moved", Value: []byte("999999")}).FirstErr())

			must.NoError(t, os.Rename(filepath.Join(c.Dir, "node-1-as-it-was"), c.Node(1).DataDir()))
			staysOut(ctx, t, c, c.Node(1), survivor)
		})
	}
}

// Archived metadata is restored over logs that have since advanced. A new producer must not be mistaken for an earlier
// one with the same id, and no leader epoch may be reused, even if the same archive is restored twice.
//
//test:long
func TestRecoverFromOlderArchive(t *testing.T) {
	c := start(t, lab.Options{Backend: backends[0], Nodes: 1})
	ctx := within(t, 2*time.Minute)
	n := c.Node(1)
	must.NoError(t, c.CreateTopic(ctx, n, "kept", 1, 1, nil))
	archive := filepath.Join(c.Dir, "older.qa")
	if out, errs, err := c.Run(ctx, "consensus", "snapshot", "save", archive); err != nil {
		t.Fatalf("snapshot save: %v\n%s%s", err, out, errs)
	}
	writesAt(ctx, t, n, "kept", 0)
	for _, step := range []struct {
		name     string
		restarts int // each advances the partition's leader epoch
		next     int64
	}{
		{"a producer id is known to the log", 0, 1},
		{"leader epochs are known to the log", 2, 2},
	} {
		t.Log(step.name)
		for range step.restarts {
			must.NoError(t, n.Stop(ctx))
			must.NoError(t, n.Start())
			must.NoError(t, n.AwaitTopic(ctx, "kept", 1))
		}
		must.NoError(t, n.Stop(ctx))
		recoverNode(ctx, t, n, "yes\nquorate\n", "--archive", archive)
		must.NoError(t, n.Start())
		must.NoError(t, n.AwaitTopic(ctx, "kept", 1))
		writesAt(ctx, t, n, "kept", step.next)
	}
}

// writesAt writes a record with a new producer and expects it at the given offset.
func writesAt(ctx context.Context, t *testing.T, n *lab.Node, topic string, offset int64) {
	t.Helper()
	client, err := lab.Client(n.Client)
	must.NoError(t, err)
	defer client.Close()
	value := fmt.Sprint("record ", offset)
	r, err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).First()
	must.NoError(t, err)
	records, err := lab.ReadPartition(ctx, []string{n.Client}, topic, 0)
	must.NoError(t, err)
	if r.Offset != offset || int64(len(records)) != offset+1 || string(records[offset].Value) != value {
		t.Fatalf("%q was acknowledged at offset %d, want %d; the partition has %d records", value, r.Offset, offset, len(records))
	}
}

// ledByOthers returns the partitions of a topic that the node does not lead.
func ledByOthers(ctx context.Context, t *testing.T, n *lab.Node, topic string) []string {
	t.Helper()
	client, err := lab.Client(n.Client)
	must.NoError(t, err)
	defer client.Close()
	meta, err := kadm.NewClient(client).Metadata(ctx, topic)
	must.NoError(t, err)
	var out []string
	for _, p := range meta.Topics[topic].Partitions.Sorted() {
		if p.Leader != int32(n.ID) {
			out = append(out, fmt.Sprintf("%s-%d", topic, p.Partition))
		}
	}
	return out
}

// runRecover runs `quorate consensus recover` for a node.
func runRecover(ctx context.Context, n *lab.Node, answers string, args ...string) (stdout, stderr string, code int, err error) {
	cmd := exec.CommandContext(ctx, binary, append([]string{"consensus", "recover", "--config", n.ConfigFile()}, args...)...)
	cmd.Dir = n.Dir
	cmd.Stdin = strings.NewReader(answers)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err = cmd.Run(); err != nil {
		exit, ok := errors.AsType[*exec.ExitError](err)
		if !ok {
			return "", "", 0, err
		}
		code = exit.ExitCode()
	}
	return out.String(), errs.String(), code, nil
}

// refusesToGuess checks that nothing happens unless both prompts are answered correctly.
func refusesToGuess(ctx context.Context, t *testing.T, n *lab.Node) {
	t.Helper()
	properties, err := os.ReadFile(filepath.Join(n.DataDir(), "meta.properties"))
	must.NoError(t, err)
	for _, tt := range []struct {
		name, answers string
		args          []string
		code          int
		want          string
	}{
		{"dry run", "", []string{"--dry-run"}, 0, ""},
		{"no input", "", nil, 2, "this command asks for confirmation on a terminal"},
		{"one answer only", "yes\n", nil, 2, "this command asks for confirmation on a terminal"},
		{"no", "no\nlab\n", nil, 1, `nothing was changed: the answer was "no"`},
		{"another cluster", "yes\nprod\n", nil, 1, `nothing was changed: the answer was "prod"`},
		{"only --yes", "", []string{"--yes"}, 2, "must be used together"},
	} {
		_, errs, code, err := runRecover(ctx, n, tt.answers, tt.args...)
		must.NoError(t, err)
		if code != tt.code || !strings.Contains(errs, tt.want) {
			t.Errorf("%s: exit code %d, want %d; %s", tt.name, code, tt.code, errs)
		}
	}
	after, err := os.ReadFile(filepath.Join(n.DataDir(), "meta.properties"))
	must.NoError(t, err)
	logs, err := os.ReadDir(filepath.Join(n.DataDir(), "consensus"))
	must.NoError(t, err)
	if !bytes.Equal(after, properties) || len(logs) != 1 {
		t.Errorf("something was changed: %s\n%v", after, logs)
	}
}

// comparesSurvivors has the command compare survivors, without changing any.
func comparesSurvivors(ctx context.Context, t *testing.T, c *lab.Cluster, n *lab.Node) {
	t.Helper()
	other := filepath.Join(c.Dir, "node-1-as-it-was")
	out, errs, code, err := runRecover(ctx, n, "", "--dry-run", "--survivor", other)
	must.NoError(t, err)
	if code != 0 || !strings.Contains(out, other) || !strings.Contains(out, n.DataDir()) || !strings.Contains(out, "lost nodes (2)") {
		t.Errorf("with another survivor: exit code %d\n%s%s", code, out, errs)
	}
	for dir, want := range map[string]string{
		n.DataDir(): "belongs to node 3 itself",
		c.Dir:       "is not a node's data directory",
	} {
		if _, errs, code, err := runRecover(ctx, n, "", "--dry-run", "--survivor", dir); err != nil || code != 78 || !strings.Contains(errs, want) {
			t.Errorf("survivor %s: exit code %d, %v, %s", dir, code, err, errs)
		}
	}
}

func recoverNode(ctx context.Context, t *testing.T, n *lab.Node, answers string, args ...string) string {
	t.Helper()
	out, errs, code, err := runRecover(ctx, n, answers, args...)
	must.NoError(t, err)
	if code != 0 {
		t.Fatalf("recover: exit code %d\n%s%s", code, out, errs)
	}
	t.Log("\n" + out)
	return out
}

// staysOut starts a node that predates the recovery. The survivor must notice it, reject it and continue unaffected.
func staysOut(ctx context.Context, t *testing.T, c *lab.Cluster, old, survivor *lab.Node) {
	t.Helper()
	before, err := survivor.Consensus(ctx)
	must.NoError(t, err)
	must.NoError(t, old.Start())
	must.NoError(t, lab.Await(ctx, "the survivor to refuse a node that predates the recovery", func(context.Context) (bool, string) {
		log, err := survivor.Log()
		return err == nil && strings.Contains(log, "refused"), "no refusal"
	}))
	after, err := survivor.Consensus(ctx)
	must.NoError(t, err)
	if len(after.Config.Members) != 1 || after.Replica.Term != before.Replica.Term || after.Replica.Role != "leader-ready" {
		t.Errorf("before %+v, after %+v", before, after)
	}
	if ok, _ := old.Ready(ctx); ok {
		t.Error("a node from before the recovery is serving")
	}
}
