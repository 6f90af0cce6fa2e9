//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

// A new cluster begins at the newest level, even while a founder is missing.
func TestFirstLevel(t *testing.T) {
	t.Parallel()
	c := cluster(t, lab.Options{Binary: current, Backend: "etcd-raft", Nodes: 3})
	ctx := within(t, time.Minute)
	must.NoError(t, c.Forget(3))
	must.NoError(t, c.Start(ctx))
	awaitLevel(ctx, t, c, metadata.LatestFeatureLevel)
}

// awaitLevel waits until every running node shows the feature level.
func awaitLevel(ctx context.Context, t *testing.T, c *lab.Cluster, want int16) {
	t.Helper()
	running := runningClients(c)
	must.NoError(t, lab.Await(ctx, fmt.Sprintf("feature level %d", want), func(ctx context.Context) (bool, string) {
		client, err := lab.Client(running...) // a new one, because a client keeps its list of brokers for five minutes
		must.NoError(t, err)
		defer client.Close()
		brokers, err := kadm.NewClient(client).ApiVersions(ctx)
		if err != nil || len(brokers) != len(running) {
			return false, fmt.Sprint(len(brokers), " brokers, ", err)
		}
		for id, b := range brokers {
			if b.Err != nil {
				return false, b.Err.Error()
			}
			features := b.Raw().FinalizedFeatures
			at := slices.IndexFunc(features, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool { return f.Name == "quorate.version" })
			if at < 0 || features[at].MaxVersionLevel != want {
				return false, fmt.Sprintf("broker %d: %+v", id, features)
			}
		}
		return true, ""
	}))
}

// runningClients returns the client address of every running node.
func runningClients(c *lab.Cluster) (addresses []string) {
	for _, n := range c.Nodes() {
		if n.Running() {
			addresses = append(addresses, n.Client)
		}
	}
	return addresses
}
