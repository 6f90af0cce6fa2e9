//go:build integration

package cluster

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

const (
	faultTopic      = "faults"
	faultPartitions = 4
	faultRate       = 400 // records a second
)

// underLoad starts a workload and injects a fault. After the repair, every node must serve every acknowledged record
// exactly once.
func underLoad(t *testing.T, c *lab.Cluster, breakAndRepair func(t *testing.T, w *lab.Workload)) *lab.Workload {
	t.Helper()
	ctx := within(t, 3*time.Minute)
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), faultTopic, faultPartitions, 3, nil))
	w, err := lab.StartWorkload(ctx, c.Bootstrap(), faultTopic, faultPartitions, faultRate, 1)
	must.NoError(t, err)
	must.NoError(t, w.AwaitProgress(ctx, 200))
	breakAndRepair(t, w)
	must.NoError(t, w.AwaitProgress(ctx, 200))
	must.NoError(t, w.Stop(ctx))
	for _, n := range c.Nodes() {
		must.NoError(t, n.AwaitTopic(ctx, faultTopic, 3))
		must.NoError(t, w.Verify(ctx, n.Client))
	}
	awaitReplicated(ctx, t, c, faultTopic)
	t.Logf("%d records acknowledged, longest gap %v", w.Acked(), w.LongestGap())
	return w
}

//test:quick
//test:long -topics
func TestKillLeader(t *testing.T) {
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		underLoad(t, c, func(t *testing.T, w *lab.Workload) {
			ctx := within(t, time.Minute)
			leader, err := c.Leader(ctx, c.Node(1), faultTopic, 0)
			must.NoError(t, err)
			must.NoError(t, leader.Kill())
			must.NoError(t, w.AwaitProgress(ctx, 400))
			survivor := c.Node(leader.ID%3 + 1)
			must.NoError(t, lab.Await(ctx, "another leader", func(ctx context.Context) (bool, string) {
				successor, err := c.Leader(ctx, survivor, faultTopic, 0)
				if err != nil {
					return false, err.Error()
				}
				return successor.ID != leader.ID, fmt.Sprintf("node %d leads", successor.ID)
			}))
			// The old leader restarts, truncates the records that the others lack, and rejoins the ISR. underLoad waits
			// for that.
			must.NoError(t, leader.Start())
			must.NoError(t, leader.AwaitReady(ctx))
		})
	})
}

//test:long
//test:stress -plugin=omnipaxos -topics /omnipaxos
func TestKillPlugin(t *testing.T) {
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		underLoad(t, c, func(t *testing.T, w *lab.Workload) {
			ctx := within(t, time.Minute)
			for _, n := range c.Nodes() {
				must.NoError(t, n.KillPlugin())
				must.NoError(t, w.AwaitProgress(ctx, 200))
				must.NoError(t, n.AwaitReady(ctx))
			}
		})
		for _, n := range c.Nodes() {
			if !n.Running() {
				t.Errorf("node %d did not survive the death of its plugin", n.ID)
			}
		}
	})
}

//test:gate
//test:long -topics
//test:long -plugin=omnipaxos -topics /omnipaxos
func TestKillAll(t *testing.T) {
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		underLoad(t, c, func(t *testing.T, _ *lab.Workload) {
			for _, n := range c.Nodes() {
				must.NoError(t, n.Kill())
			}
			must.NoError(t, c.Start(within(t, time.Minute)))
		})
	})
}

//test:gate
//test:long -topics
//test:long -plugin=omnipaxos -topics /omnipaxos
func TestPauseLeader(t *testing.T) {
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		underLoad(t, c, func(t *testing.T, w *lab.Workload) {
			ctx := within(t, time.Minute)
			leader, err := c.Leader(ctx, c.Node(1), faultTopic, 0)
			must.NoError(t, err)
			must.NoError(t, leader.Pause())
			must.NoError(t, w.AwaitProgress(ctx, 200))
			must.NoError(t, leader.Resume())
		})
	})
}

// A hung controller is replaced even though its plugin is alive: the plugin gives up leadership when its host is
// silent.
//
//test:gate
//test:stress -plugin=omnipaxos -topics /omnipaxos
func TestPauseController(t *testing.T) {
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		ctx := within(t, time.Minute)
		hanging, err := c.AwaitController(ctx)
		must.NoError(t, err)
		other := hanging.Others()[0]
		must.NoError(t, hanging.Pause())
		defer func() { must.NoError(t, hanging.Resume()) }()
		begun := time.Now()
		client, err := lab.Client(other.Client)
		must.NoError(t, err)
		defer client.Close()
		must.NoError(t, client.Ping(ctx)) // the client learns which node has which id
		req := kmsg.NewPtrCreateTopicsRequest()
		req.TimeoutMillis = 1000
		req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "without-controller", NumPartitions: 1, ReplicationFactor: 2}}
		must.NoError(t, lab.Await(ctx, "a topic to be created without the controller", func(ctx context.Context) (bool, string) {
			resp, err := client.Broker(other.ID).Request(ctx, req)
			if err != nil {
				return false, err.Error()
			}
			code := protocol.ErrorCode(resp.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
			return code == protocol.None || code == protocol.TopicAlreadyExists, code.String()
		}))
		t.Logf("the topic was created after %v", time.Since(begun))
	})
}

// Brokers and plugins talk over mutual TLS when configured to.
func TestClusterTLS(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 3, ClusterTLS: true})
			underLoad(t, c, func(*testing.T, *lab.Workload) {})
		})
	}
}
