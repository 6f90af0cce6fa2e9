//go:build integration

package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
	"github.com/quorate/quorate/test/must"
)

// The file names a leader that has since fallen behind, and a replica that has since moved. The other
// nodes are killed with records that only their commit logs have, and every metadata log is lost.
//
//test:long /hashicorp-raft
//test:stress /etcd-raft
func TestRestoreAfterTheClusterMovedOn(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*time.Minute)
			defer cancel()
			c := start(t, backend)
			quorate := func(args ...string) {
				t.Helper()
				if out, errs, err := c.Run(ctx, args...); err != nil {
					t.Fatalf("%v: %v\n%s%s", args, err, out, errs)
				}
			}
			must.NoError(t, c.CreateTopicOn(ctx, "orders", 1, c.Nodes()...))
			must.NoError(t, c.CreateTopicOn(ctx, "moved", 1, c.Node(1)))
			file, other := filepath.Join(c.Dir, "metadata.qa"), filepath.Join(c.Dir, "other.qa")
			quorate("consensus", "snapshot", "save", file)
			produceTo(ctx, t, c, "before", "orders", "moved")
			quorate("topic", "reassign", "moved", "--from", "1", "--to", "3", "--wait", "--bootstrap", c.Node(2).Client)
			must.NoError(t, c.CreateTopicOn(ctx, "late", 1, c.Node(2)))
			quorate("consensus", "snapshot", "save", other)
			must.NoError(t, c.Node(1).Stop(ctx))
			produceTo(ctx, t, c, "after", "orders", "moved", "late")
			must.NoError(t, c.Node(2).Kill())
			must.NoError(t, c.Node(3).Kill())
			for _, n := range c.Nodes() {
				must.NoError(t, os.Rename(filepath.Join(n.DataDir(), "consensus"), filepath.Join(n.Dir, "lost")))
			}

			for _, got := range restoreOn(ctx, c, map[int][]string{1: {"--file", file}, 2: {"--file", file}, 3: {"--file", other}}) {
				if got.err == nil || !strings.Contains(got.stderr, "was given another file") {
					t.Errorf("different files: got %v, %s", got.err, got.stderr)
				}
			}
			for id, got := range restoreOn(ctx, c, map[int][]string{1: {"--file", file}, 2: {"--file", file}, 3: {"--file", file}}) {
				var report restoreplan.Report
				if err := json.Unmarshal([]byte(got.stdout), &report); err != nil || got.err != nil {
					t.Fatalf("node %d: %v, %v\n%s", id, got.err, err, got.stderr)
				}
				// The logs are gone, so the nodes compare the file with their own copies of the metadata.
				if !slices.Equal(report.Moved, []string{"moved-0"}) || (len(report.SetAside) == 1) != (id == 2) || !report.Compared {
					t.Errorf("node %d reports %s", id, got.stdout)
				}
				for _, d := range report.SetAside {
					if !strings.Contains(read(t, filepath.Join(c.Node(id).DataDir(), d.Aside, "00000000000000000000.log")), "after") {
						t.Errorf("%s lacks the record that the commit log had", d.Aside)
					}
				}
			}

			must.NoError(t, c.Start(ctx))
			must.NoError(t, c.Node(1).AwaitTopic(ctx, "orders", 3))
			produceTo(ctx, t, c, "restored", "orders", "moved")
			for _, topic := range []string{"orders", "moved"} {
				records, err := lab.ReadPartition(ctx, c.Bootstrap(), topic, 0)
				must.NoError(t, err)
				var values []string
				producers := map[int64]bool{}
				for _, r := range records {
					values, producers[r.ProducerID] = append(values, string(r.Value)), true
				}
				if got := fmt.Sprint(values); got != "[before after restored]" || len(producers) != 3 {
					t.Errorf("%s has %s from producers %v", topic, got, producers)
				}
			}
		})
	}
}

// produceTo writes a value to each topic, as a new idempotent producer.
func produceTo(ctx context.Context, t *testing.T, c *lab.Cluster, value string, topics ...string) {
	t.Helper()
	client, err := lab.Client(c.Node(2).Client)
	must.NoError(t, err)
	defer client.Close()
	for _, topic := range topics {
		must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	}
}

type restoreResult struct {
	stdout, stderr string
	err            error
}

// restoreOn runs a restore on several nodes at once, each with its own flags.
func restoreOn(ctx context.Context, c *lab.Cluster, flags map[int][]string) map[int]*restoreResult {
	results := map[int]*restoreResult{}
	var running sync.WaitGroup
	for id, own := range flags {
		r := &restoreResult{}
		results[id] = r
		args := append([]string{"consensus", "snapshot", "restore", "--config", c.Node(id).ConfigFile(), "--linger", "1m", "-o", "json"}, own...)
		running.Go(func() { r.stdout, r.stderr, r.err = c.Run(ctx, args...) })
	}
	running.Wait()
	return results
}
