package node

import (
	"crypto/tls"
	"fmt"
	"log/slog"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/certreload"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/replication/replica"
)

// ReplayCommitLog is [partitiondirs.ReplayCommitLog] for a stopped node whose data directory the caller has
// locked.
func ReplayCommitLog(cfg configs.Config, unsafeTruncate bool, log *slog.Logger, images ...*metadata.Image) error {
	return partitiondirs.ReplayCommitLog(StoppedReplicas(cfg, unsafeTruncate).DirConfig(), log, images...)
}

// StoppedReplicas returns the config with which the partitions of a stopped node are opened.
func StoppedReplicas(cfg configs.Config, unsafeTruncate bool) replica.Config {
	c := broker.DefaultConfig()
	applyKafka(&c, cfg.Kafka.Values())
	c.Replica.DataDir, c.Replica.Commit.UnsafeTruncate = cfg.Node.DataDir, unsafeTruncate
	return c.Replica
}

// ClusterTLS returns both sides of the TLS between brokers, for commands that use a stopped node's
// cluster listener. Both are nil if cluster/tls is off.
func ClusterTLS(cfg configs.Config) (server, client *tls.Config, err error) {
	var c broker.Config
	unwatched := certreload.NewWatcher(certreload.Interval, slog.New(slog.DiscardHandler))
	if err := clusterTLS(&c, cfg.Cluster, unwatched); err != nil {
		return nil, nil, fmt.Errorf("cluster/tls: %w", err)
	}
	return c.ClusterServerTLS, c.ClusterClientTLS, nil
}

// ReplayTopicLogs completes a stopped node's partitions from its commit log and from its backends' logs for topics. The caller
// has locked the data directory.
func ReplayTopicLogs(cfg configs.Config, unsafeTruncate bool, logs *backend.TopicLogs) ([]replica.Replaced, error) {
	return replica.ReplayLoglets(StoppedReplicas(cfg, unsafeTruncate), logs.Log, replica.Replay{Read: logs.Read, Images: logs.Images})
}

// PartitionHistories is [partitiondirs.Histories] for a stopped node.
func PartitionHistories(cfg configs.Config, log *slog.Logger, images ...*metadata.Image) ([]partitiondirs.Copy, error) {
	return partitiondirs.Histories(StoppedReplicas(cfg, false).DirConfig(), log, images...)
}

// RepeatDeletions is [replica.RepeatDeletions] for a stopped node whose data directory the caller has locked.
func RepeatDeletions(cfg configs.Config, log *slog.Logger, deletions []partitiondirs.Deletion, images ...*metadata.Image) error {
	return replica.RepeatDeletions(StoppedReplicas(cfg, false), log, deletions, images...)
}
