package node

import (
	"crypto/tls"
	"fmt"
	"log/slog"

	"github.com/quorate/quorate/cmd/quorate/certificates"
	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/core"
	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/core/replica"
)

// ReplayCommitLog is [replica.ReplayCommitLog] for a stopped node whose data directory the caller has
// locked.
func ReplayCommitLog(cfg configs.Config, unsafeTruncate bool, log *slog.Logger, images ...*metadata.Image) error {
	c := core.DefaultConfig()
	applyKafka(&c, cfg.Kafka.Values())
	c.Replica.DataDir, c.Replica.Commit.UnsafeTruncate = cfg.Node.DataDir, unsafeTruncate
	return replica.ReplayCommitLog(c.Replica, log, images...)
}

// ClusterTLS returns both sides of the TLS between brokers, for commands that use a stopped node's
// cluster listener. Both are nil if cluster/tls is off.
func ClusterTLS(cfg configs.Config) (server, client *tls.Config, err error) {
	var c core.Config
	unwatched := certificates.NewWatcher(certificates.Interval, slog.New(slog.DiscardHandler))
	if err := clusterTLS(&c, cfg.Cluster, unwatched); err != nil {
		return nil, nil, fmt.Errorf("cluster/tls: %w", err)
	}
	return c.ClusterServerTLS, c.ClusterClientTLS, nil
}
