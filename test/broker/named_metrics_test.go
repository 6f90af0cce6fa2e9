package broker_test

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/test/must"
)

// scraped is a pair with admin listeners, two topics and two groups.
type scraped struct {
	*pair
	admins []string
}

func startScraped(t *testing.T, change func(*broker.Config, *httpserver.Config)) *scraped {
	s := &scraped{}
	s.pair = startPair(t, func(c *broker.Config) {
		cfg := httpserver.DefaultConfig()
		cfg.Bind = "127.0.0.1:0"
		change(c, &cfg)
		listener, err := httpserver.New(cfg, prometheus.NewRegistry(), testLogger(t))
		must.NoError(t, err)
		must.NoError(t, listener.Listen())
		ctx, stop := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { done <- listener.Run(ctx) }()
		t.Cleanup(func() {
			stop()
			must.NoError(t, <-done)
		})
		c.Admin, s.admins = listener, append(s.admins, listener.Addr().String())
	})
	s.fill(t, "orders", 3, time.Now().Add(-time.Hour))
	s.fill(t, "secret", 1, time.Now())
	s.commit(t, "billing", "orders", 3, 1)
	s.commit(t, "billing", "secret", 0)
	s.commit(t, "secret-group", "orders", 0)
	s.lags(t)
	return s
}

// expect scrapes a node. Each pattern must match a whole line, or if it begins with !, nothing at all.
func (s *scraped) expect(t *testing.T, node int, path string, change func(*http.Request), status int, patterns ...string) {
	t.Helper()
	s.synced(t)
	req, err := http.NewRequestWithContext(s.ctx, http.MethodGet, "http://"+s.admins[node-1]+path, http.NoBody)
	must.NoError(t, err)
	if change != nil {
		change(req)
	}
	resp, err := http.DefaultClient.Do(req)
	must.NoError(t, err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	must.NoError(t, err)
	if resp.StatusCode != status {
		t.Fatalf("%s: got %s: %.500s", path, resp.Status, page)
	}
	for _, pattern := range patterns {
		if absent, ok := strings.CutPrefix(pattern, "!"); ok {
			if line := regexp.MustCompile(`(?m)^.*` + absent + `.*$`).Find(page); line != nil {
				t.Errorf("%s has %s", path, line)
			}
		} else if !regexp.MustCompile(`(?m)^` + pattern + `$`).Match(page) {
			name, _, _ := strings.Cut(strings.Fields(pattern)[0], "{")
			t.Errorf("%s lacks %s, and has %q", path, pattern, regexp.MustCompile(`(?m)^`+name+`.*$`).FindAll(page, -1))
		}
	}
}

func TestMetricsOfTopicsAndGroups(t *testing.T) {
	t.Parallel()
	s := startScraped(t, func(c *broker.Config, _ *httpserver.Config) {
		c.Metrics = broker.Metrics{MaxTopics: 2, ShowAllNames: true}
	})
	for node := 1; node <= 2; node++ {
		s.expect(t, node, "/metrics/cluster", nil, http.StatusOK,
			`kafka_brokers 2`, `kafka_broker_info{address="kafka.invalid:9092",id="2"} 1`, `kafka_topic_partitions{topic="orders"} 2`,
			`kafka_topic_partition_current_offset{topic="orders",partition="1"} 3`, `kafka_topic_partition_oldest_offset{topic="orders",partition="1"} 0`,
			`kafka_topic_partition_leader{topic="orders",partition="1"} 2`, `kafka_topic_partition_leader_is_preferred{topic="orders",partition="1"} 1`,
			`kafka_topic_partition_under_replicated_partition{topic="orders",partition="1"} 0`,
			`kafka_consumergroup_lag_sum{consumergroup="billing",topic="orders"} 2`, `kafka_consumergroup_lag{consumergroup="billing",topic="secret",partition="1"} -1`,
			`quorate_consumergroup_lag_seconds{consumergroup="billing",topic="orders"} 3[5-9]\d\d`, `quorate_cluster_broker_answered{id="2"} 1`)
	}
	must.NoError(t, s.fetchError(t, s.client(t, root, upTo(12)), 2))
	s.expect(t, 2, "/metrics", nil, http.StatusOK,
		`quorate_topic_produced_records_total{topic="orders"} 3`, `quorate_topic_produced_bytes_total{topic="orders"} 207`,
		`quorate_topic_fetched_bytes_total{topic="orders"} 207`, `quorate_topic_size_bytes{topic="orders"} 207`,
		`quorate_omitted_topics{reason="limit"} 1`, `quorate_disk_free_bytes{dir="wal"} [1-9].*`)

	foreign := func(r *http.Request) { r.Host = "rebound.example" }
	s.expect(t, 1, "/metrics", foreign, http.StatusOK, `!orders`)
	s.expect(t, 1, "/metrics/cluster", foreign, http.StatusForbidden)

	s.frozen.Store(true)
	until(s.ctx, t, "the last survey is no longer reused", func() bool {
		survey, err := s.brokers[0].History().RecentSurvey(s.ctx)
		return err == nil && !survey.Complete
	})
	s.expect(t, 1, "/metrics/cluster", nil, http.StatusOK,
		`quorate_cluster_broker_answered{id="1"} 1`, `quorate_cluster_broker_answered{id="2"} 0`, `quorate_cluster_scrape_complete 0`,
		`kafka_topic_partition_current_offset{topic="orders",partition="0"} 3`, `!partition_current_offset{topic="orders",partition="1"}`)
}

func TestScrapersSeeWhatTheyMayDescribe(t *testing.T) {
	const unsurveyed = `!quorate_cluster_broker_answered`
	allow := func(principal string) (rules []acl.Binding) {
		for _, on := range []acl.ResourceType{acl.Cluster, acl.Topic, acl.Group} {
			r := rule(acl.Allow, acl.Describe, on, present[on])
			r.Principal = principal
			rules = append(rules, r)
		}
		return rules
	}
	seesSome := func(t *testing.T, s *scraped, as func(*http.Request)) {
		s.expect(t, 1, "/metrics", as, http.StatusOK, `quorate_topic_size_bytes{topic="orders"} .*`, `!secret`)
		s.expect(t, 1, "/metrics/cluster", as, http.StatusOK, `kafka_consumergroup_lag_sum{consumergroup="billing",topic="orders"} 2`, `!secret`,
			`quorate_cluster_hidden_topics 2`, `quorate_cluster_hidden_groups 1`)
	}
	t.Run("an open listener, where Kafka clients must log in", func(t *testing.T) {
		t.Parallel()
		s := startScraped(t, func(_ *broker.Config, a *httpserver.Config) { a.Authorize = true })
		s.setACLs(t, allow("User:*")...)
		s.expect(t, 1, "/metrics", nil, http.StatusOK, `!orders`, `quorate_omitted_topics{reason="hidden"} 3`)
		s.expect(t, 1, "/metrics/cluster", nil, http.StatusOK, `kafka_brokers 2`, `!orders`, `!billing`)
	})
	t.Run("the same without ACLs", func(t *testing.T) {
		t.Parallel()
		s := startScraped(t, func(c *broker.Config, _ *httpserver.Config) { c.Static[settings.Authorizer] = "false" })
		s.expect(t, 1, "/metrics", nil, http.StatusOK, `!orders`)
		s.expect(t, 1, "/metrics/cluster", nil, http.StatusOK, `kafka_brokers 2`, `!orders`, `!billing`, `quorate_cluster_hidden_topics 3`,
			`quorate_cluster_scrape_complete 0`, unsurveyed)
	})
	t.Run("anonymous clients", func(t *testing.T) {
		t.Parallel()
		s := startScraped(t, func(c *broker.Config, a *httpserver.Config) {
			c.Listeners[0].SASL, a.Authorize, a.Anonymous = nil, true, true
		})
		s.expect(t, 1, "/metrics/cluster", nil, http.StatusOK, `!orders`, unsurveyed)
		s.setACLs(t, allow("User:ANONYMOUS")[1:]...) // not the cluster
		s.expect(t, 1, "/metrics", nil, http.StatusOK, `quorate_topic_produced_records_total{topic="orders"} 3`, `!quorate_topic_size_bytes`)
		s.setACLs(t, allow("User:ANONYMOUS")...)
		seesSome(t, s, nil)
	})
	t.Run("users", func(t *testing.T) {
		t.Parallel()
		s := startScraped(t, func(_ *broker.Config, a *httpserver.Config) { a.Authenticate = true })
		s.addUsers(t)
		s.setACLs(t, allow(alice.Principal)...)
		s.expect(t, 1, "/metrics/cluster", nil, http.StatusUnauthorized)
		s.expect(t, 1, "/metrics/cluster", func(r *http.Request) { r.SetBasicAuth("bob", "secret") }, http.StatusForbidden)
		seesSome(t, s, func(r *http.Request) { r.SetBasicAuth("alice", "secret") })
	})
}
