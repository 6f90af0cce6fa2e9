package core

import (
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/storage/bucket"
)

// monitored returns c with a monitor in front of its object store, if it has one.
func (c Config) monitored(log *slog.Logger, registry prometheus.Registerer) (Config, *bucket.Monitor) {
	monitor := bucket.NewMonitor(c.Bucket, log, registry)
	if c.Bucket != nil {
		c.Bucket = monitor
	}
	return c, monitor
}
