package server

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/test/must"
)

// served sends a request and waits for its response.
func (c *client) served(req kmsg.Request, version int16) *client {
	c.send(request(1, req, version))
	if id, _ := c.answer(); id != 1 {
		c.t.Errorf("got answer %d, want 1", id)
	}
	return c
}

func (c *client) asBroker() *client { return c.served(&kmsg.AlterPartitionRequest{}, 3) }

func TestStrangersDisplaceOnlyStrangers(t *testing.T) {
	t.Parallel()
	h := start(t, func(c *Config) { c.MaxClusterConnections, c.HandshakeTimeout = 12, time.Hour })
	broker, silent := h.dial(t, "cluster").asBroker(), h.dial(t, "cluster")
	scanner := h.dial(t, "cluster").served(&kmsg.ApiVersionsRequest{}, 0)
	for range 20 {
		h.dial(t, "cluster").served(&kmsg.ApiVersionsRequest{}, 0)
	}
	if got := testutil.ToFloat64(h.metrics.refused.WithLabelValues("cluster", "unfinished_handshakes")); got != 18 {
		t.Fatalf("counted %v displaced connections, want 18", got)
	}
	silent.wantClosed()
	scanner.wantClosed()
	broker.asBroker()
	h.dial(t, "cluster").asBroker()
}

func TestLeastRecentlyUsedPeerIsDisplaced(t *testing.T) {
	t.Parallel()
	h := start(t, func(c *Config) { c.MaxClusterConnections, c.HandshakeTimeout = 12, time.Hour })
	h.SetBrokers(2)
	busy, leaked := h.dial(t, "cluster").asBroker(), h.dial(t, "cluster").asBroker()
	// A connection counts as used a moment after its response is sent.
	must.Eventually(t, "both requests finished", func() bool { return testutil.ToFloat64(h.metrics.inFlight) == 0 })
	const beyond = 5
	for range 2*connectionsPerBroker - 2 + beyond {
		busy.asBroker()
		h.dial(t, "cluster").asBroker()
	}
	if got := testutil.ToFloat64(h.metrics.refused.WithLabelValues("cluster", "idle_connections")); got != beyond {
		t.Fatalf("counted %v displaced connections, want %d", got, beyond)
	}
	leaked.wantClosed()
	busy.asBroker()
}

func TestOnlyStrangersHaveADeadline(t *testing.T) {
	t.Parallel()
	h := start(t, func(c *Config) { c.HandshakeTimeout = 2 * time.Second })
	broker := h.dial(t, "cluster").asBroker()
	h.dial(t, "cluster").wantClosed()
	broker.asBroker()
}
