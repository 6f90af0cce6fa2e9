package status

import (
	"context"
	"errors"
	"io"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/core/ops/impersonation"
	"github.com/quorate/quorate/core/ops/kafkaexporter"
	"github.com/quorate/quorate/core/ops/timeseries"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// NamedMetrics shows each scraper the topics and groups that it may describe. It implements httpserver.NamedMetrics.
type NamedMetrics struct {
	MaxTopics    int  // how many topics have series
	ShowAllNames bool // whatever the scraper's ACLs
	Policy       func() *acl.Policy
	MayDescribe  func(impersonation.Identity, acl.Resource) bool

	Image    func() *metadata.Image
	CaughtUp func() bool // reports whether the image is current
	Replicas *replica.Manager
	History  *timeseries.History

	BlockedLetters func() []adminrpc.BlockedLetters
}

func (m NamedMetrics) filter(who httpserver.Scraper) kafkaexporter.Filter {
	id := impersonation.Identity{Principal: who.Principal, Host: who.Host}
	return func(r acl.Resource) bool { return !who.Foreign && (m.ShowAllNames || m.MayDescribe(id, r)) }
}

// seesNames reports whether the filter can pass any topic or group.
func (m NamedMetrics) seesNames(who httpserver.Scraper) bool {
	some := func(of acl.ResourceType) bool {
		return m.Policy().AllowsSome(m.Image().ACLs(), acl.Client{Principal: who.Principal, Host: who.Host}, acl.Describe, of)
	}
	return !who.Foreign && (m.ShowAllNames || who.Principal != "" && (some(acl.Topic) || some(acl.Group)))
}

// Topics implements httpserver.NamedMetrics.
func (m NamedMetrics) Topics(who httpserver.Scraper) prometheus.Collector {
	return kafkaexporter.Topics{Image: m.Image(), Replicas: m.Replicas, Shows: m.filter(who), Limit: m.MaxTopics, BlockedLetters: m.BlockedLetters()}
}

// Cluster implements httpserver.NamedMetrics.
func (m NamedMetrics) Cluster(ctx context.Context, who httpserver.Scraper) (func(io.Writer) error, error) {
	if !m.CaughtUp() {
		return nil, errors.New("this node has not caught up with the cluster yet; see /readyz")
	}
	if !m.seesNames(who) {
		return func(w io.Writer) error { return kafkaexporter.WriteWithoutNames(w, m.Image()) }, nil
	}
	survey, err := m.History.RecentSurvey(ctx)
	if err != nil {
		return nil, err
	}
	return func(w io.Writer) error { return kafkaexporter.WriteCluster(w, survey, m.filter(who)) }, nil
}
