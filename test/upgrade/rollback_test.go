//go:build integration

package upgrade

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

// Below feature level 6 this version already writes files that the third release does not know. That release must open
// a directory with all of them after a crash, and this version must open it again afterwards.
//
//test:dist
func TestThirdReleaseOpensWhatThisVersionLeaves(t *testing.T) { rollBackTo(t, thirdRelease, 5) }

//test:dist
func TestFourthReleaseOpensWhatThisVersionLeaves(t *testing.T) { rollBackTo(t, fourthRelease, 6) }

//test:dist
func TestFifthReleaseOpensWhatThisVersionLeaves(t *testing.T) { rollBackTo(t, fifthRelease, 7) }

//test:dist
func TestSixthReleaseOpensWhatThisVersionLeaves(t *testing.T) { rollBackTo(t, sixthRelease, 8) }

func rollBackTo(t *testing.T, release string, level int16) {
	t.Parallel()
	for _, backend := range []string{"etcd-raft", "hashicorp-raft"} {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			old := released(t, release)
			r := rollback{t, cluster(t, lab.Options{Binary: current, Backend: backend, Nodes: 3}), map[string][]string{}}
			ctx := within(t, 3*time.Minute)
			r.restart(ctx, old)
			must.NoError(t, r.c.CreateTopicOn(ctx, "carried", 1, r.c.Nodes()...))
			must.NoError(t, r.c.Move(ctx, backend, "carried"))
			must.NoError(t, r.c.CreateTopicOn(ctx, "moved", 1, r.c.Node(2), r.c.Node(3)))
			r.write(ctx, "carried", "moved")

			r.restart(ctx, current)
			quorate(ctx, t, r.c, "topic", "reassign", "moved", "--from", "3", "--to", "1", "--wait")
			must.NoError(t, r.c.CreateTopicOn(ctx, "skipped", 1, r.c.Node(1)))
			r.write(ctx, "skipped")
			r.skipFirst(ctx, "skipped")
			r.write(ctx, "carried", "moved", "skipped")
			levels(ctx, t, r.c, level)
			if level < metadata.MirrorLevel {
				if _, errs, _ := r.c.Run(ctx, "mirror", "create", "old", "--topics", "*", "--bootstrap", r.c.Node(1).Client); !strings.Contains(errs, "require feature level 6") {
					t.Errorf("mirror create printed %q", errs)
				}
			}
			for _, pattern := range []string{"identity", "identity.spare", "metadata.qa", "moved-here", "*@topics.stamp", "consensus/*@topics/current/groups/*.labels", "*-aside/aside.json"} {
				if found, _ := filepath.Glob(filepath.Join(r.c.Node(1).DataDir(), pattern)); len(found) == 0 {
					t.Errorf("node 1 has no %s, so the rollback does not meet one", pattern)
				}
			}

			for n, binary := range []string{old, current} {
				created := fmt.Sprint("created-", n) // too late for a checkpoint
				must.NoError(t, r.c.CreateTopicOn(ctx, created, 1, r.c.Nodes()...))
				r.write(ctx, created)
				r.restart(ctx, binary)
				r.write(ctx, "carried", "moved", "skipped", created)
				r.verify(ctx)
			}
			raiseLevel(ctx, t, r.c)
			r.verify(ctx)
		})
	}
}

// rollback is a cluster with topics of one partition, and the values that each should hold.
type rollback struct {
	t    *testing.T
	c    *lab.Cluster
	want map[string][]string
}

// restart kills the nodes that run, and starts all with a binary.
func (r rollback) restart(ctx context.Context, binary string) {
	r.t.Helper()
	for _, n := range r.c.Nodes() {
		if n.Binary = binary; n.Running() {
			must.NoError(r.t, n.End())
		}
	}
	must.NoError(r.t, lab.Await(ctx, "the plugins to exit", func(context.Context) (bool, string) {
		pids, err := r.c.Plugins()
		return err == nil && len(pids) == 0, fmt.Sprint(pids, err)
	}))
	must.NoError(r.t, r.c.Start(ctx))
}

// write adds a record to each topic.
func (r rollback) write(ctx context.Context, topics ...string) {
	r.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(r.c.Bootstrap()...), kgo.MetadataMinAge(100*time.Millisecond), kgo.ProducerBatchCompression(kgo.NoCompression()))
	must.NoError(r.t, err)
	defer client.Close()
	defer context.AfterFunc(ctx, client.Close)() // an idempotent producer does not give up by itself
	for _, topic := range topics {
		value := fmt.Sprint("value-", len(r.want[topic]))
		must.NoError(r.t, client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
		r.want[topic] = append(r.want[topic], value)
	}
}

// skipFirst damages the only record of a topic on node 1, and skips it.
func (r rollback) skipFirst(ctx context.Context, topic string) {
	r.t.Helper()
	name := filepath.Join(r.c.Node(1).DataDir(), topic+"-0", "00000000000000000000.log")
	var content []byte
	must.NoError(r.t, lab.Await(ctx, "the record to reach its segment", func(context.Context) (bool, string) {
		var err error
		content, err = os.ReadFile(name)
		return bytes.Contains(content, []byte("value-0")), fmt.Sprint(err)
	}))
	must.NoError(r.t, os.WriteFile(name, bytes.Replace(content, []byte("value-0"), []byte("value-?"), 1), 0o600))
	if out, errs, err := r.c.Run(ctx, "cluster", "scrub", topic, "--bootstrap", r.c.Node(1).Client); !strings.Contains(out, "no-copy") {
		r.t.Fatalf("the scrub has found no damage: %v\n%s%s", err, out, errs)
	}
	quorate(ctx, r.t, r.c, "cluster", "skip-damage", topic, "--partition", "0", "--offsets", "0-0")
	r.want[topic] = nil
}

func (r rollback) verify(ctx context.Context) {
	r.t.Helper()
	for topic, want := range r.want {
		wantLines(r.t, topic, strings.Fields(quorate(ctx, r.t, r.c, "consume", topic, "-e")), want...)
	}
}
