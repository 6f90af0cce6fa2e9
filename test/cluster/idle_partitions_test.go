//go:build integration

package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// A broker that lost 2000 idle partitions during a pause leads a new one right after it. A synced
// write for each of them would stall it for many seconds, so the test counts writes; it only
// reports the time.
//
//test:long /etcd-raft
//test:stress /hashicorp-raft
func TestPausedLeaderOfIdlePartitions(t *testing.T) {
	const partitions = 2000
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		ctx := within(t, 2*time.Minute)
		paused, other := c.Node(3), c.Node(1)
		client, err := lab.Client(other.Client)
		must.NoError(t, err)
		defer client.Close()
		leadsNew := func(topic string) {
			must.NoError(t, c.CreateTopicOn(ctx, topic, 1, paused))
			for _, n := range c.Nodes() { // the client may ask any of them
				must.NoError(t, n.AwaitTopic(ctx, topic, 1))
			}
			must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr())
		}
		must.NoError(t, c.CreateTopicOn(ctx, "idle", partitions, paused, other))
		leadsNew("before") // images are applied in order: it leads the idle partitions too

		must.NoError(t, paused.Pause())
		must.NoError(t, lab.Await(ctx, "the other replica to take over", func(ctx context.Context) (bool, string) {
			ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // the request may go to the paused node
			defer cancel()
			topics, err := kadm.NewClient(client).ListTopics(ctx, "idle")
			return err == nil && int(topics["idle"].Partitions[partitions-1].Leader) == other.ID, fmt.Sprint(err)
		}))
		resumed := time.Now()
		must.NoError(t, paused.Resume())
		leadsNew("after")
		t.Logf("it led a new partition %v after it resumed", time.Since(resumed).Round(time.Millisecond))

		dirs, err := filepath.Glob(filepath.Join(paused.DataDir(), "idle-*"))
		must.NoError(t, err)
		written := 0
		for _, dir := range dirs {
			info, err := os.Stat(dir) // replacing a file changes its directory
			must.NoError(t, err)
			if info.ModTime().After(resumed) {
				written++
			}
		}
		if len(dirs) != partitions || written > 0 {
			t.Errorf("it wrote to %d of %d idle partitions, want none of %d", written, len(dirs), partitions)
		}
	})
}
