package broker_test

import (
	"log/slog"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/test/must"
)

// A broker adapts to its process's descriptor limit.
func TestBrokerRespectsFileLimit(t *testing.T) {
	var limit syscall.Rlimit
	must.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	cfg := testConfig(t, 1)
	cfg.Server.MaxConnections = int(min(limit.Cur, 1<<31-1))
	var log strings.Builder
	if _, err := broker.New(cfg, broker.MetadataLog{Client: consensustest.NewFake()}, slog.New(slog.NewTextHandler(&log, nil))); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(log.String(), "raise ulimit -n"); n != 1 {
		t.Errorf("%d lines in the log, want 1: %s", n, &log)
	}
}
