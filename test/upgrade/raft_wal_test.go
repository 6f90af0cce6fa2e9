//go:build integration

package upgrade

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// The fourth release runs raft-wal's own root package, and this version a replacement. Each continues the logs that the
// other leaves after a crash. There is one node, so that no peer can make up for a lost entry.
//
//test:dist
func TestVersionsTakeTurnsOnRaftWAL(t *testing.T) {
	t.Parallel()
	const backend, segmentBytes = "hashicorp-raft", 1 << 20
	old := released(t, fourthRelease)
	c := cluster(t, lab.Options{
		Binary: current, Backend: backend, Nodes: 1, Joinable: true, Replication: backend,
		BackendOptions: map[string]any{"log_store": "raft-wal", "log_segment_bytes": segmentBytes},
	})
	r, ctx := rollback{t, c, map[string][]string{}}, within(t, 2*time.Minute)
	for turn, binary := range []string{old, current, old, current} {
		r.restart(ctx, binary)
		topic := fmt.Sprint("turn-", turn)
		must.NoError(t, c.CreateTopicOn(ctx, topic, 1, c.Node(1)))
		must.NoError(t, c.AwaitReplication(ctx, backend, topic))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.MetadataMinAge(100*time.Millisecond), kgo.ProducerBatchCompression(kgo.NoCompression()))
		must.NoError(t, err)
		t.Cleanup(client.Close)
		for n := range 5 { // more than a segment
			value := fmt.Sprint(turn, "-", n, strings.Repeat("x", segmentBytes/4))
			must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "turn-0", Value: []byte(value)}).FirstErr())
			r.want["turn-0"] = append(r.want["turn-0"], value)
		}
		r.write(ctx, topic)
		r.verify(ctx)
	}
	logs := 0
	must.NoError(t, c.Node(1).Stop(ctx), filepath.WalkDir(c.Node(1).DataDir(), func(path string, _ fs.DirEntry, err error) error {
		if filepath.Base(path) == "wal-meta.db" {
			logs++
		}
		return err
	}))
	if logs < 2 {
		t.Errorf("%d logs are in raft-wal's format, want those of the metadata and of the topics", logs)
	}
}
