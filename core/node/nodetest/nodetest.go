// Package nodetest runs a broker in the process of a test.
package nodetest

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/configs"
)

// Run runs a broker without other nodes until the test ends, and returns its address. Settings are
// KEY=VALUE.
func Run(t *testing.T, settings ...string) string {
	t.Helper()
	fake := consensustest.NewFake()
	fake.Elect(1)
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	cfg := configs.Dev()
	cfg.Node.DataDir, cfg.Listeners[0].Advertise = t.TempDir(), socket.Addr().String()
	cfg.Kafka["transaction.state.log.num.partitions"] = "2"
	for _, s := range settings {
		key, value, _ := strings.Cut(s, "=")
		cfg.Kafka[key] = value
	}
	opts := node.Options{Listen: func(string) (net.Listener, error) { return socket, nil }}
	n, err := node.New(cfg, opts, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.RunBroker(ctx, core.MetadataLog{Client: fake}) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return socket.Addr().String()
}
