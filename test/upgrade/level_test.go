//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"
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
	levels(ctx, t, c, metadata.LatestFeatureLevel)
}

// levels waits until every node shows the feature level, and fails if one shows another.
// Nodes of the released version show none.
func levels(ctx context.Context, t *testing.T, c *lab.Cluster, want int16) {
	t.Helper()
	client, err := lab.Client(c.Bootstrap()...)
	must.NoError(t, err)
	defer client.Close()
	must.NoError(t, lab.Await(ctx, fmt.Sprintf("feature level %d", want), func(ctx context.Context) (bool, string) {
		brokers, err := kadm.NewClient(client).ApiVersions(ctx)
		if err != nil || len(brokers) != len(c.Nodes()) {
			return false, fmt.Sprint(len(brokers), " brokers, ", err)
		}
		for id, b := range brokers {
			if b.Err != nil {
				return false, b.Err.Error()
			}
			if c.Node(int(id)).Binary != "" && c.Node(int(id)).Binary != current {
				continue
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

func upgradeCommand(c *lab.Cluster) []string {
	return []string{"cluster", "upgrade", "--bootstrap", strings.Join(c.Bootstrap(), ",")}
}

// raiseLevel raises the feature level to the newest one.
func raiseLevel(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	if out, errs, err := c.Run(ctx, upgradeCommand(c)...); err != nil {
		t.Fatalf("cluster upgrade: %v\n%s%s", err, out, errs)
	}
	levels(ctx, t, c, metadata.LatestFeatureLevel)
}

// refusesUpgrade tries to raise the level too early.
func refusesUpgrade(ctx context.Context, t *testing.T, c *lab.Cluster, want string) {
	t.Helper()
	if out, errs, err := c.Run(ctx, upgradeCommand(c)...); err == nil || !strings.Contains(errs, want) {
		t.Errorf("cluster upgrade: %v\n%s%s, want %q", err, out, errs, want)
	}
}

// refusesReleased starts a node with the released binary, which must exit on its own, and then restarts it with its
// previous binary.
func refusesReleased(ctx context.Context, t *testing.T, n *lab.Node, old string) {
	t.Helper()
	must.NoError(t, n.Stop(ctx))
	n.Binary = old
	must.NoError(t, n.Start())
	code, err := n.AwaitEnd(ctx)
	log, logErr := n.Log()
	must.NoError(t, logErr)
	if err != nil || code == 0 || !strings.Contains(log, "does not know") {
		t.Errorf("the released version ended with %d, %v, on a log of a newer level", code, err)
	}
	n.Binary = current
	must.NoError(t, n.Start())
	must.NoError(t, n.AwaitReady(ctx))
	must.NoError(t, n.AwaitTopic(ctx, topicName, 3))
}
