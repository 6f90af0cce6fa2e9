//go:build integration

package cluster

import (
	"crypto/tls"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// The hung node never answers, and its address comes first. A command that waited for it would use up its --timeout,
// which for consensus status is longer than the test.
//
//test:long
func TestCommandsAnswerBesideAHungController(t *testing.T) {
	t.Parallel()
	c, ctx := start(t, lab.Options{Nodes: 3, Backend: backends[0]}), within(t, 2*time.Minute)
	must.NoError(t, c.CreateTopicOn(ctx, "orders", 1, c.Nodes()...))
	awaitHealthy(ctx, t, c)
	status, err := c.Node(1).Consensus(ctx)
	must.NoError(t, err)
	hung := c.Node(int(status.Replica.Leader))
	addresses := []string{hung.Client}
	for _, n := range hung.Others() {
		addresses = append(addresses, n.Client)
	}
	bootstrap := strings.Join(addresses, ",")

	must.NoError(t, hung.Pause())
	defer func() { must.NoError(t, hung.Resume()) }()
	says(ctx, t, c, false, "The cluster is not healthy", "cluster", "health", "-b", bootstrap, "--timeout", "10s")
	awaitOutput(ctx, t, c, []string{"cluster", "health", "-b", bootstrap, "--timeout", "10s"}, "runs or hangs", "is fenced")
	says(ctx, t, c, true, "orders", "topic", "describe", "orders", "-b", bootstrap, "--timeout", "10s")
	says(ctx, t, c, true, hung.Admin+": timed out", "consensus", "status", "--timeout", "1h")
}

//test:long
func TestHealthNamesMistakesInConfigFiles(t *testing.T) {
	t.Parallel()
	c, ctx := start(t, lab.Options{Nodes: 3, Backend: backends[0]}), within(t, 2*time.Minute)
	first, odd := c.Node(1), c.Node(3)
	health := []string{"cluster", "health", "-b", first.Client}
	awaitHealthy(ctx, t, c)

	must.NoError(t, odd.Stop(ctx))
	awaitOutput(ctx, t, c, health, "node 3 does not answer", "its /readyz and its log say what it waits for")

	// This stands in for a node that has cluster/tls while the others do not.
	secure, err := new(net.ListenConfig).Listen(ctx, "tcp", odd.Broker)
	must.NoError(t, err)
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := secure.Accept(); err == nil; conn, err = secure.Accept() {
			if tls.Server(conn, &tls.Config{MinVersion: tls.VersionTLS13}).HandshakeContext(ctx) == nil {
				t.Error("a node without TLS has completed a handshake")
			}
			conn.Close()
		}
	})
	awaitOutput(ctx, t, c, health, "all nodes agree on cluster/tls")
	must.NoError(t, secure.Close())
	serving.Wait()

	must.NoError(t, odd.Edit(func(file map[string]any) {
		file["listeners"].([]any)[0].(map[string]any)["advertise"] = first.Client
	}))
	must.NoError(t, odd.Start())
	awaitOutput(ctx, t, c, health, "not healthy: several brokers have the same address", "nodes 1 and 3 advertise the same address, "+first.Client)
}
