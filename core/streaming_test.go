package core_test

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core"
)

// A client that has been streaming is expected to send more, so the sync of its last request waits, but not for ever.
func TestLastRequestOfAStreamWaitsAndIsAcknowledged(t *testing.T) {
	const inFlight = 5
	g, fake := &gate{}, consensustest.NewFake()
	fake.Elect(1)
	cfg := testConfig(t, int32(fake.ID()))
	cfg.Replica.FS = stallingFS{gate: g}
	var broker *core.Broker
	b := &testBroker{addr: runBrokerWith(t, cfg, fake, func(b *core.Broker) { broker = b })}
	t.Cleanup(g.open)
	ctx := within(t, 2*time.Minute)
	_, err := kadm.NewClient(b.client(t)).CreateTopic(ctx, 1, 1, nil, "stream")
	must(t, err)
	conn, err := net.Dial("tcp", b.addr)
	must(t, err)
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	must(t, conn.SetDeadline(deadline))
	send := func(bytes int) {
		req := produce("stream", 0, -1, batch(strings.Repeat("x", bytes)))
		req.TimeoutMillis = 60_000
		_, err := conn.Write(frameOf(req))
		must(t, err)
	}
	send(1) // opens the partition
	must(t, acknowledged(conn, 1))

	g.close()
	for range inFlight {
		send(1)
	}
	awaitTrue(ctx, t, "all requests are in flight", func() bool { return metricValue(t, broker, "quorate_requests_in_flight") == inFlight })
	g.open()
	for range inFlight {
		must(t, acknowledged(conn, 1))
	}
	for range 20 { // too large to wait for another
		send(1_000_000)
		must(t, acknowledged(conn, 1))
	}
	expired := func() float64 { return metricValue(t, broker, "quorate_wal_expired_holds_total") }
	if n := expired(); n != 0 {
		t.Errorf("%v syncs have waited, want none yet", n)
	}
	send(100_000)
	must(t, acknowledged(conn, 1))
	awaitTrue(ctx, t, "the wait is counted", func() bool { return expired() == 1 })
}

// metricValue returns a counter or gauge without labels.
func metricValue(t *testing.T, b *core.Broker, name string) float64 {
	t.Helper()
	families, err := b.Metrics().Gather()
	must(t, err)
	for _, f := range families {
		if f.GetName() == name {
			return f.Metric[0].GetCounter().GetValue() + f.Metric[0].GetGauge().GetValue()
		}
	}
	t.Fatalf("no metric %s", name)
	return 0
}
