package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"

	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/chain"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node/certificates"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/replication/logdir"
	"github.com/quorate/quorate/core/replication/replica"
)

// AsRunning returns cfg with the backend that the node would start with as its choice, and that backend's settings.
// It may start a plugin to query it.
func AsRunning(ctx context.Context, cfg configs.Config) (configs.Config, error) {
	r, err := resolverAtStart(cfg)
	if err != nil {
		return cfg, err
	}
	d, err := r.define(ctx, r.logs.Current)
	if err != nil {
		return cfg, err
	}
	c, section := &cfg.Consensus, d.section()
	c.Backend, c.Options = d.Backend, nil
	if configs.SectionOf(d.Backend) == configs.ExternalBackend {
		c.External = section.External
	}
	c.Backends = map[string]configs.Backend{configs.SectionOf(d.Backend): section}
	return cfg, nil
}

// CurrentSpec is like HostSpec, but for the current generation of the node's log. cfg comes from AsRunning.
func CurrentSpec(cfg configs.Config) (host.Spec, chain.Generation, error) {
	r, err := resolverAtStart(cfg)
	if err != nil {
		return host.Spec{}, chain.Generation{}, err
	}
	g := r.logs.Current
	d, err := r.merged(g)
	if err != nil {
		return host.Spec{}, g, err
	}
	spec, err := hostSpec(cfg, d)
	if err != nil {
		return spec, g, err
	}
	if group := &spec.Groups[0]; g.Number > 0 {
		group.Members = g.Members
	} else {
		group.Members = withoutGuesses(cfg, group.Members)
	}
	return spec, g, nil
}

// ReplayCommitLog is [logdir.ReplayCommitLog] for a stopped node whose data directory the caller has
// locked.
func ReplayCommitLog(cfg configs.Config, unsafeTruncate bool, log *slog.Logger, images ...*metadata.Image) error {
	return logdir.ReplayCommitLog(stoppedReplicas(cfg, unsafeTruncate).DirConfig(), log, images...)
}

func stoppedReplicas(cfg configs.Config, unsafeTruncate bool) replica.Config {
	c := broker.DefaultConfig()
	applyKafka(&c, cfg.Kafka.Values())
	c.Replica.DataDir, c.Replica.Commit.UnsafeTruncate = cfg.Node.DataDir, unsafeTruncate
	return c.Replica
}

// ClusterTLS returns both sides of the TLS between brokers, for commands that use a stopped node's
// cluster listener. Both are nil if cluster/tls is off.
func ClusterTLS(cfg configs.Config) (server, client *tls.Config, err error) {
	var c broker.Config
	unwatched := certificates.NewWatcher(certificates.Interval, slog.New(slog.DiscardHandler))
	if err := clusterTLS(&c, cfg.Cluster, unwatched); err != nil {
		return nil, nil, fmt.Errorf("cluster/tls: %w", err)
	}
	return c.ClusterServerTLS, c.ClusterClientTLS, nil
}
