package httpserver

import (
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"github.com/quorate/quorate/consensus/sdk/lobby"
	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/core/kafka/server"
)

// shares is the number of kinds of connection that Config.MaxConnections is divided among.
const shares = 3

// The reasons in quorate_connections_refused_total.
const (
	tooManyStrangers = "unfinished_handshakes"
	tooManyIdle      = "idle_connections"
	tooManyRequests  = "requests_in_progress"
)

// limits bound the connections, whose descriptors come out of the node's reserve. Each connection
// counts against exactly one limit. A full lobby closes an old connection instead of refusing the
// new one, so that a flood cannot lock out probes and monitors.
type limits struct {
	each      int
	strangers *lobby.Lobby        // not yet authorized for anything but the probes
	idle      *lobby.Lobby        // authorized and between requests; a monitor may leak them
	busy      *semaphore.Weighted // serving an authorized request

	refused    *prometheus.CounterVec
	log        *slog.Logger
	complaints complaints
}

func newLimits(connections int, reg prometheus.Registerer, log *slog.Logger) (*limits, error) {
	each := connections / shares
	l := &limits{
		each: each, strangers: lobby.New(each), idle: lobby.New(each), busy: semaphore.NewWeighted(int64(each)),
		refused: server.NewRefusalCounter(), log: log,
	}
	if err := prometheus.WrapRegistererWith(prometheus.Labels{"kind": "admin"}, reg).Register(l.refused); err != nil {
		return nil, fmt.Errorf("register the admin listener's metrics: %w", err)
	}
	return l, nil
}

// exceeded counts and logs that a connection hit a limit.
func (l *limits) exceeded(reason string, socket net.Conn) {
	l.refused.WithLabelValues("admin", reason).Inc()
	if l.complaints.allow() {
		l.log.Warn("connection limit reached", "listener", "admin", "remote", socket.RemoteAddr().String(), "reason", reason, "limit", l.each)
	}
}

// complaintPause is the shortest time between two log lines about the same kind of refusal.
const complaintPause = 10 * time.Second

// complaints keeps clients from filling the log.
type complaints struct {
	last monotonic.Instant
}

// allow reports whether a line may be logged now.
func (c *complaints) allow() bool { return c.last.Renew(time.Now(), complaintPause) }
