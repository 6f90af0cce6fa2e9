//go:build integration

package compat

import (
	"context"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/examples"
	"github.com/quorate/quorate/test/must"
)

// An operator subscribes with Kafka's tool, and finds what Java and franz-go push on /metrics.
//
//test:long /hashicorp-raft
//test:stress /etcd-raft
func TestClientMetrics(t *testing.T) {
	need(t, "java", installJava)
	jars := javaClient(t)
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		ctx := within(t, 2*time.Minute)
		k := startTools(t, jars, strings.Join(c.Bootstrap(), ","))
		if out, code := k.try("ClientMetricsCommand", "--alter", "--name", "producers", "--match", "colour=red"); code == "0" {
			t.Errorf("an unknown selector was accepted:\n%s", out)
		}
		k.run("ClientMetricsCommand", "--alter", "--name", "producers", "--metrics", "org.apache.kafka.producer.", "--interval", "500",
			"--match", "client_id=shop.*|perf-.*,client_software_name=kgo|apache-kafka-java")
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), "measured", 1, 3, nil))
		for _, n := range c.Nodes() { // a node that has the topic also has the earlier subscription
			must.NoError(t, n.AwaitTopic(ctx, "measured", 3))
		}
		k.want([]string{"producers"}, "ClientMetricsCommand", "--list")
		k.want([]string{"interval.ms=500"}, "ClientMetricsCommand", "--describe", "--name", "producers")

		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ClientID("shop"))
		must.NoError(t, err)
		defer client.Close()
		for series, produce := range map[string]func(){
			`kafka_client_producer_\w+{client_id="shop",.*} [1-9]`: func() {
				must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "measured"}).FirstErr())
			},
			`kafka_client_producer_record_send_total{client_id="perf-producer-client",.*} [1-9]`: func() {
				k.run("ProducerPerformance", "--topic", "measured", "--num-records", "30", "--record-size", "10", "--throughput", "10")
			},
		} {
			must.NoError(t, lab.Await(ctx, series, func(ctx context.Context) (bool, string) {
				produce()
				return regexp.MustCompile(series).Match(metricsOf(ctx, t, c)), "no such series"
			}))
		}
		k.run("ClientMetricsCommand", "--delete", "--name", "producers")
	})
}

// The manual's subscription gives the output that the page shows. Only its interval is shortened.
//
//test:long
func TestClientsPage(t *testing.T) {
	const path = "docs/operations/clients.md"
	need(t, "java", installJava)
	jars := javaClient(t)
	page, err := os.ReadFile("../../" + path)
	must.NoError(t, err)
	lines := examples.InPage(path, string(page))
	if len(lines) != 3 { // test/cli runs the first
		t.Fatalf("%s has %d commands, want 3", path, len(lines))
	}
	subscribe, scrape := lines[1], lines[2]

	ctx, c := within(t, time.Minute), shared(t, "etcd-raft")
	k := startTools(t, jars, strings.Join(c.Bootstrap(), ","))
	args := strings.TrimPrefix(subscribe.Text, "kafka-client-metrics.sh --bootstrap-server localhost:9092")
	out := k.run("ClientMetricsCommand", strings.Fields(strings.NewReplacer("'", "", "30000", "500").Replace(args))...)
	defer k.run("ClientMetricsCommand", "--delete", "--name", "producers")
	out, _, _ = strings.Cut(out, "\nnull\nTools$Exited") // the tool prints the exception that replaces its exit
	if problem := examples.Mismatch(subscribe.Output, out); problem != "" {
		t.Errorf("%s: %s", subscribe.Place(), problem)
	}
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), "clients-page", 1, 3, nil))
	must.NoError(t, lab.Await(ctx, "the output in "+scrape.Place(), func(ctx context.Context) (bool, string) {
		k.run("ProducerPerformance", "--topic", "clients-page", "--num-records", "30", "--record-size", "10", "--throughput", "10",
			"--command-property", "client.id=shop")
		problem := examples.Mismatch(scrape.Output, string(metricsOf(ctx, t, c)))
		return problem == "", problem
	}))
}

// metricsOf returns the metrics pages of all nodes.
func metricsOf(ctx context.Context, t *testing.T, c *lab.Cluster) (pages []byte) {
	t.Helper()
	for _, n := range c.Nodes() {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+"/metrics", nil)
		must.NoError(t, err)
		resp, err := http.DefaultClient.Do(req)
		must.NoError(t, err)
		page, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("metrics of node %d: %s, %v\n%s", n.ID, resp.Status, err, page)
		}
		pages = append(pages, page...)
	}
	return pages
}
