package main

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/test/quoratetest"
)

// hungAddress returns an address at which connections succeed, and nothing ever answers.
func (s *session) hungAddress() string {
	l, err := new(net.ListenConfig).Listen(s.ctx, "tcp", "127.0.0.1:0")
	s.must(err)
	s.t.Cleanup(func() { s.must(l.Close()) })
	return l.Addr().String()
}

// A client that waited for the hung addresses in turn would use up --timeout.
func TestCommandsPassOverHungAddresses(t *testing.T) {
	s := newSession(t)
	s.server = strings.Join([]string{s.hungAddress(), s.hungAddress(), s.hungAddress(), s.server}, ",")
	s.ok("", "topic create orders")
	s.ok("", "produce orders hello")
	s.ok("hello", "consume orders -e")
	s.ok("orders", "topic describe orders")
	s.ok("The cluster is healthy", "cluster health --wait")
}

func TestProducersShowTheBrokersReason(t *testing.T) {
	s := newSession(t)
	s.ok("", "topic create keyed -c cleanup.policy=compact")
	const reason = "a compacted topic does not accept a record without a key"
	s.fails(cli.ExitFailure, reason+" (INVALID_RECORD)", "produce keyed hello")
	if out, code := s.run("bench produce keyed --records 1"); code != cli.ExitFailure || !strings.Contains(out, reason) {
		t.Errorf("bench: exit code %d:\n%s%s", code, out, s.stderr)
	}

	// The producer's clock is ahead of the broker's.
	conn := &kafka.Connection{Bootstrap: []string{s.server}, Timeout: time.Minute}
	client, refusals, err := conn.NewProducer()
	s.must(err)
	defer client.Close()
	early := &kgo.Record{Topic: "keyed", Key: []byte("k"), Timestamp: time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)}
	got := clienterror.Reason(refusals.WithReason(client.ProduceSync(s.ctx, early).FirstErr()))
	if !strings.Contains(got, "(2200-01-01T00:00:00Z) is after ") || !strings.Contains(got, "check the clocks") {
		t.Errorf("got %q", got)
	}
}

func TestTheConnectionLimitIsNamed(t *testing.T) {
	const limit = 20
	s := newSession(t, fmt.Sprint("max.connections=", limit))
	for range 2 * limit {
		held, err := new(net.Dialer).DialContext(s.ctx, "tcp", s.server)
		s.must(err)
		t.Cleanup(func() { s.must(held.Close()) })
	}
	s.await("reachable failed .*connection limit", "cluster health")
}

func TestATimeoutDoesNotBlameBrokersThatAnswer(t *testing.T) {
	s := newSession(t)
	conn := &kafka.Connection{Bootstrap: []string{s.server}, Timeout: time.Minute}
	var err error
	if !kafka.PollUntil(s.ctx, func() bool {
		err = conn.WithClient(s.ctx, func(context.Context, *kgo.Client) error { return context.DeadlineExceeded })
		return strings.Contains(err.Error(), "answers, but did not complete the request")
	}) {
		t.Errorf("got %v", err)
	}
}

func TestDerivedDefaultsDoNotComeFromAFile(t *testing.T) {
	s := &session{t: t, ctx: t.Context(), server: quoratetest.Start(t, quoratetest.Config{Nodes: 3}).Addrs()[0]}
	s.ok("default.replication.factor 3 default 1,2,3", "broker config get default.replication.factor")
}

func TestHealthReportsAlthoughTheSearchForALeaderTimesOut(t *testing.T) {
	c := quoratetest.Start(t, quoratetest.Config{Nodes: 3})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	s := &session{t: t, ctx: ctx, server: c.Addrs()[0]}
	for _, n := range c.Nodes()[1:] {
		s.must(n.Kill())
	}
	s.await("reachable ok(?s:.*)metadata-leader failed", "cluster health --timeout 3s")
}
