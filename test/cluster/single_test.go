//go:build integration

package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// A single node has no replica to copy from, so it recovers every acknowledged record from its own disk. The tag
// portable selects the fallbacks for macOS.
//
//test:gate
//test:long -tags=portable
//test:long -topics
func TestSingleNode(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 1})
			n, ctx := c.Node(1), within(t, time.Minute)
			must.NoError(t, c.CreateTopic(ctx, n, "orders", 3, 1, nil))
			w, err := lab.StartWorkload(ctx, c.Bootstrap(), "orders", 3, faultRate, 1)
			must.NoError(t, err)
			must.NoError(t, w.AwaitProgress(ctx, 200))
			plugin, err := n.PluginPID()
			must.NoError(t, err)
			own := slices.Sorted(slices.Values(append(topicPlugins(n), plugin)))
			if plugins, err := c.Plugins(); err != nil || !slices.Equal(slices.Sorted(slices.Values(plugins)), own) {
				t.Errorf("the node's plugins are the processes %v, but the running plugins are %v: %v", own, plugins, err)
			}
			must.NoError(t, n.Kill())

			// With this link, the data directory passes for one that ignores case.
			if err := os.Symlink(".lock", filepath.Join(n.DataDir(), ".LOCK")); !errors.Is(err, os.ErrExist) {
				must.NoError(t, err)
			}
			must.NoError(t, c.Start(ctx))
			must.NoError(t, w.AwaitProgress(ctx, 200))

			client, err := lab.Client(n.Client)
			must.NoError(t, err)
			defer client.Close()
			created, err := kadm.NewClient(client).CreateTopic(ctx, 1, 1, nil, "Orders")
			if !errors.Is(err, kerr.InvalidTopicException) || !strings.Contains(created.ErrMessage, "ignores case") {
				t.Errorf("a topic that differs only in case: got %v, %q, want a refusal that says why", err, created.ErrMessage)
			}
			must.NoError(t, w.Stop(ctx))
			must.NoError(t, w.Verify(ctx, n.Client))
		})
	}
}
