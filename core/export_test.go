package core

import (
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/replica"
)

// Replicas lets tests append as coordinators do.
func (b *Broker) Replicas() *replica.Manager { return b.replicas }

// Within is Config.within.
func Within(c Config, limit int, log *slog.Logger) Config { return c.within(limit, log) }

// Metrics lets tests read the broker's metrics.
func (b *Broker) Metrics() prometheus.Gatherer { return b.registry }
