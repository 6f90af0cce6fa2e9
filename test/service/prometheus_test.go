//go:build integration

package service

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/test/must"
)

// Prometheus scrapes three nodes with the documented configuration and the shipped rules, unchanged.
//
//test:dist
func TestPrometheusAlertsOnLag(t *testing.T) {
	need(t, "prometheus", "the lag alert")
	c := newCluster(t, lab.Options{Backend: "etcd-raft", Nodes: 3, Kafka: map[string]any{"offsets.topic.num.partitions": 3}})
	ctx := within(t, time.Minute)
	must.NoError(t, c.Start(ctx))
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), "orders", 3, 3, nil))
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(10*time.Millisecond))
	must.NoError(t, err)
	defer client.Close()
	for i := range int32(12) {
		must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Partition: i % 3, Timestamp: time.Now().Add(-time.Hour)}).FirstErr())
	}
	const stuck = "stuck \"<b>\"\\\n\xff"
	for group, offset := range map[string]int64{stuck: 1, "current": 4} {
		var offsets kadm.Offsets
		for partition := range int32(3) {
			offsets.AddOffset("orders", partition, offset, -1)
		}
		must.NoError(t, kadm.NewClient(client).CommitAllOffsets(ctx, group, offsets))
	}
	silent, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ConsumerGroup("never-commits"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	must.NoError(t, err)
	defer silent.Close()
	must.NoError(t, silent.PollFetches(ctx).Err())

	p := startPrometheus(t, c)
	p.await(ctx, t, `count(ALERTS{alertname="QuorateConsumerLag", alertstate="firing", consumergroup="never-commits"})`, "1")
	p.await(ctx, t, `sum(quorate_consumergroup_lag_records)`, "21")
	p.await(ctx, t, `count(ALERTS{alertname="QuorateConsumerLag", alertstate="firing", consumergroup=~".stuck.*", topic="orders"})`, "1")
	p.await(ctx, t, `count(ALERTS{alertname="QuorateConsumerLag"})`, "2")
	p.await(ctx, t, `sum(up)`, "4")
	p.await(ctx, t, `sum(kafka_consumergroup_lag)`, "9")
	p.await(ctx, t, `sum(quorate_topic_produced_records_total{topic="orders"})`, "12")
	p.await(ctx, t, `count(quorate_disk_free_bytes{dir="data"} < quorate_disk_size_bytes)`, "3")
	for _, expr := range dashboardQueries(t) {
		if _, err := p.query(ctx, expr); err != nil {
			t.Errorf("the dashboard's query %s: %v", expr, err)
		}
	}

	must.NoError(t, c.Node(3).Kill())
	p.await(ctx, t, `sum(kafka_consumergroup_lag) and on () quorate_cluster_broker_answered{id="3"} == 0 and on () kafka_brokers == 2`, "9")
}

func dashboardQueries(t *testing.T) (all []string) {
	file, err := os.ReadFile("../../docs/operations/grafana.json")
	must.NoError(t, err)
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	must.NoError(t, json.Unmarshal(file, &dashboard))
	variables := strings.NewReplacer("$job", ".*", "$instance", ".*", "$cluster_job", ".*", "$__rate_interval", "1m")
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			all = append(all, variables.Replace(target.Expr))
		}
	}
	return all
}

// prometheusServer is the address of a running Prometheus.
type prometheusServer string

func startPrometheus(t *testing.T, c *lab.Cluster) prometheusServer {
	page, err := os.ReadFile("../../docs/operations/metrics.md")
	must.NoError(t, err)
	rules, err := filepath.Abs("../../docs/operations/alerts.yaml")
	must.NoError(t, err)
	config := string(regexp.MustCompile("(?s)```yaml\n(.*?)```").FindSubmatch(page)[1])
	config = strings.NewReplacer("alerts.yaml", fmt.Sprintf("%q", rules), "node1:9644", c.Node(1).Admin, "node2:9644", c.Node(2).Admin, "node3:9644", c.Node(3).Admin).Replace(config)
	dir := t.TempDir()
	must.NoError(t, os.WriteFile(filepath.Join(dir, "prometheus.yaml"), []byte("global: {scrape_interval: 1s, evaluation_interval: 250ms}\n"+config), 0o644))
	port, err := ports.Reserve(1)
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, port.Release()) })
	address := fmt.Sprintf("127.0.0.1:%d", port.Numbers[0])
	cmd := exec.CommandContext(t.Context(), "prometheus", "--config.file=prometheus.yaml", "--web.listen-address="+address, "--storage.tsdb.path=data")
	var log strings.Builder
	cmd.Dir, cmd.Stderr = dir, &log
	must.NoError(t, cmd.Start())
	t.Cleanup(func() {
		if err := cmd.Wait(); t.Failed() { // the test's context has killed it
			t.Logf("prometheus: %v\n%s", err, &log)
		}
	})
	return prometheusServer(address)
}

// query returns the values of an expression, separated by blanks.
func (p prometheusServer) query(ctx context.Context, expr string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+string(p)+"/api/v1/query?query="+url.QueryEscape(expr), http.NoBody)
	if err != nil {
		return "", err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	var answer struct {
		Error string
		Data  struct{ Result []struct{ Value [2]any } }
	}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil || answer.Error != "" {
		return "", fmt.Errorf("%s %s: %w", resp.Status, answer.Error, err)
	}
	var values []string
	for _, r := range answer.Data.Result {
		values = append(values, fmt.Sprint(r.Value[1]))
	}
	return strings.Join(values, " "), nil
}

func (p prometheusServer) await(ctx context.Context, t *testing.T, expr, want string) {
	t.Helper()
	must.NoError(t, lab.Await(ctx, expr+" = "+want, func(ctx context.Context) (bool, string) {
		got, err := p.query(ctx, expr)
		return got == want, fmt.Sprintf("got %q, %v", got, err)
	}))
}
