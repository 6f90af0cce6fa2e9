package core

import (
	"context"
	"errors"
	"io"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/admin"
	"github.com/quorate/quorate/core/ops/delegate"
	"github.com/quorate/quorate/core/ops/exporter"
)

// Metrics configures the metrics that name topics and groups.
type Metrics struct {
	// MaxTopics is how many topics have series in /metrics. Default 1000.
	MaxTopics int
	// ShowAllNames lets every scraper see all topics and groups, whatever its ACLs.
	ShowAllNames bool
}

// namedMetrics implements admin.NamedMetrics.
type namedMetrics struct{ *Broker }

func (m namedMetrics) filter(who admin.Scraper) exporter.Filter {
	id := delegate.Identity{Principal: who.Principal, Host: who.Host}
	return func(r acl.Resource) bool { return !who.Foreign && (m.cfg.Metrics.ShowAllNames || m.mayDescribe(id, r)) }
}

// seesNames reports whether the filter can pass any topic or group.
func (m namedMetrics) seesNames(who admin.Scraper) bool {
	some := func(of acl.ResourceType) bool {
		return m.cfg.API.Authorization.AllowsSome(m.images.Current().ACLs(), acl.Client{Principal: who.Principal, Host: who.Host}, acl.Describe, of)
	}
	return !who.Foreign && (m.cfg.Metrics.ShowAllNames || who.Principal != "" && (some(acl.Topic) || some(acl.Group)))
}

// Topics implements admin.NamedMetrics.
func (m namedMetrics) Topics(who admin.Scraper) prometheus.Collector {
	return exporter.Topics{Image: m.images.Current(), Replicas: m.replicas, Shows: m.filter(who), Limit: m.cfg.Metrics.MaxTopics}
}

// Cluster implements admin.NamedMetrics.
func (m namedMetrics) Cluster(ctx context.Context, who admin.Scraper) (func(io.Writer) error, error) {
	if !m.caughtUp.Load() {
		return nil, errors.New("this node has not caught up with the cluster yet; see /readyz")
	}
	if !m.seesNames(who) {
		return func(w io.Writer) error { return exporter.WriteWithoutNames(w, m.images.Current()) }, nil
	}
	survey, err := m.history.RecentSurvey(ctx)
	if err != nil {
		return nil, err
	}
	return func(w io.Writer) error { return exporter.WriteCluster(w, survey, m.filter(who)) }, nil
}
