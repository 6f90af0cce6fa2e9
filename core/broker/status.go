package broker

import (
	"path/filepath"
	"time"

	"github.com/quorate/quorate/core/ops/status"
)

// Metrics configures the metrics that name topics and groups.
type Metrics struct {
	// MaxTopics is how many topics have series in /metrics. Default 1000.
	MaxTopics int
	// ShowAllNames lets every scraper see all topics and groups, whatever its ACLs.
	ShowAllNames bool
}

// buildStatus connects the components to the metrics and to the console's page about consensus.
func (b *Broker) buildStatus() {
	b.commits = &status.Commits{
		Client: b.consensus.Client, Image: b.images.Current, Proposing: b.controller.Proposing, Lost: b.isLost, Topics: b.topicsView(),
	}
	b.status = &status.Node{
		Broker: b.cfg.BrokerID, Log: b.logView(), Topics: b.topicsView(), Members: b.roster.Members, CaughtUp: b.caughtUp.Load,
		Commits: b.replicas.CommitLatencies,
		Vitals: status.Vitals{
			Cluster: func() string { return b.localLog().Cluster(b.cfg.ClusterID) },
			Status:  b.vitals.Status, Image: b.images.Current, CommitDir: b.cfg.Replica.CommitDir(), MissingVote: b.missingVote,
			HeartbeatAges: b.controller.HeartbeatAges, Clock: b.cfg.clock, FileEdits: b.cfg.FileEdits, Started: time.Now(),
			Backends: &status.Backends{
				Log: b.logView(), Topics: b.topicsView(), Dial: b.cfg.Interbroker.Dial,
				Dir: filepath.Join(b.cfg.DataDir, "consensus"), StallTimeout: b.cfg.Vitals.StallTimeout,
			},
		},
	}
	b.registry.MustRegister(b.status.Vitals)
	b.status.Log.Register(b.registry)
	b.status.Topics.Register(b.registry)
	b.consensusPage = b.status.ServePage(b.delegates, b.history)
}

func (b *Broker) logView() status.Log {
	return status.Log{Client: b.consensus.Client, Chain: b.consensus.Chain, Image: b.images.Current, Controller: b.controller, Commits: b.commits}
}

func (b *Broker) topicsView() status.Topics {
	v := status.Topics{Broker: b.cfg.BrokerID, Static: b.cfg.Static, Image: b.images.Current}
	if b.loglets != nil {
		v.Loglets = b.loglets
	}
	return v
}

func (b *Broker) namedMetrics() status.NamedMetrics {
	return status.NamedMetrics{
		MaxTopics: b.cfg.Metrics.MaxTopics, ShowAllNames: b.cfg.Metrics.ShowAllNames,
		Policy: b.policy, MayDescribe: b.mayDescribe,
		Image: b.images.Current, CaughtUp: b.caughtUp.Load, Replicas: b.replicas, History: b.history, BlockedLetters: b.shares.BlockedLetters,
	}
}
