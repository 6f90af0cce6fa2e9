package core

import (
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/delegate"
	"github.com/quorate/quorate/core/ops/history"
	"github.com/quorate/quorate/core/replication/replica"
)

// Replicas lets tests append as coordinators do.
func (b *Broker) Replicas() *replica.Manager { return b.replicas }

// Delegates lets tests act for a person as the console does.
func (b *Broker) Delegates() *delegate.Dialer { return b.delegates }

// Image returns the broker's metadata.
func (b *Broker) Image() *metadata.Image { return b.images.Current() }

// History lets tests read what the console shows.
func (b *Broker) History() *history.History { return b.history }

// Within is Config.within.
func Within(c Config, limit int, log *slog.Logger) Config { return c.within(limit, log) }

// Metrics lets tests read the broker's metrics.
func (b *Broker) Metrics() prometheus.Gatherer { return b.registry }
