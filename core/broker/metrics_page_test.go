package broker

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/ops/httpserver"
)

const metricsPage = "../../docs/operations/metrics.md"

// shown is a metric's entry on the page.
type shown struct {
	kind   string // empty if it has no series yet
	labels string
}

// TestMetricsPage checks that the metrics page lists exactly the metrics that a broker exports after serving traffic.
func TestMetricsPage(t *testing.T) {
	broker := brokerAfterTraffic(t)
	got, helps := shownBy(t, broker)
	want := documented(t)
	for _, name := range slices.Sorted(maps.Keys(got)) {
		g, w := got[name], want[name]
		if g.kind == "" {
			g.kind = w.kind
		}
		if g != w {
			t.Errorf("%s should have:\n| `%s` | %s | %s | %s |", metricsPage, name, g.kind, g.labels, helps[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if _, ok := got[name]; !ok {
			t.Errorf("%s lists %s, but no broker exports it", metricsPage, name)
		}
	}
}

// The dashboard and the alert rules refer only to existing metrics.
func TestMonitoringFiles(t *testing.T) {
	got, _ := shownBy(t, brokerAfterTraffic(t))
	for _, file := range []string{"../../docs/operations/grafana.json", "../../docs/operations/alerts.yaml", "../../docs/operations/alerts_test.yaml"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		named := regexp.MustCompile(`\b(quorate|kafka)_[a-z_]+`).FindAllString(string(text), -1)
		if len(named) == 0 {
			t.Errorf("%s names no metric", file)
		}
		for _, name := range named {
			name = strings.Replace(name, "quorate_topics_consensus_", "quorate_consensus_", 1) // the plugins for topics have the same
			_, ok := got[name]
			_, histogram := got[strings.TrimSuffix(name, "_bucket")]
			if !ok && !histogram {
				t.Errorf("%s lists %s, but no broker exports it", file, name)
			}
		}
	}
}

// Every stage of a request is counted once for each request that has it.
func TestRequestStages(t *testing.T) {
	broker := brokerAfterTraffic(t)
	counts := countsOf(t, broker.registry)
	// A response is counted after it is sent.
	for deadline := time.Now().Add(time.Minute); counts["quorate_request_stage_seconds Produce client send"] == 0 ||
		counts["quorate_request_stage_seconds Fetch client send"] == 0; counts = countsOf(t, broker.registry) {
		if time.Now().After(deadline) {
			t.Fatal("the send stage was never counted")
		}
		time.Sleep(time.Millisecond)
	}
	for _, stage := range []string{"request_queue", "begin", "response_queue", "wait", "send"} {
		if got := counts["quorate_request_stage_seconds Produce client "+stage]; got != 1 {
			t.Errorf("stage %s of Produce was counted %d times, want once", stage, got)
		}
		if got := counts["quorate_request_stage_seconds Fetch client "+stage]; got < 1 {
			t.Errorf("stage %s of Fetch was not counted", stage)
		}
	}
	for _, name := range []string{"quorate_produce_stage_seconds append", "quorate_produce_stage_seconds validate", "quorate_fetch_stage_seconds consumer read"} {
		if counts[name] < 1 {
			t.Errorf("%s was not counted", name)
		}
	}
}

// A backend that wins an election and then commits nothing is noticed, although no client asks for anything.
func TestABackendThatOnlyElects(t *testing.T) {
	t.Parallel()
	fake := consensustest.NewFake()
	b := brokerAfterTrafficOn(t, fake)
	await := func(want commithealth.State) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); b.commits.Logs().Metadata != want; time.Sleep(50 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("the metadata log never had the state %s", want)
			}
		}
	}
	await(commithealth.Committing)
	fake.Cluster().Hold()
	fake.Elect(2)
	await(commithealth.NoCommits)
	fake.Cluster().Release()
	await(commithealth.Committing)
}

// countsOf returns the observation count of each histogram, per label set.
func countsOf(t *testing.T, reg *prometheus.Registry) map[string]uint64 {
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]uint64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := f.GetName()
			for _, l := range m.GetLabel() {
				name += " " + l.GetValue()
			}
			counts[name] = m.GetHistogram().GetSampleCount()
		}
	}
	return counts
}

// brokerAfterTraffic returns a broker that has served a producer and a consumer.
func brokerAfterTraffic(t *testing.T) *Broker {
	return brokerAfterTrafficOn(t, consensustest.NewFake())
}

func brokerAfterTrafficOn(t *testing.T, fake *consensustest.Fake) *Broker {
	fake.Elect(1)
	cfg := DefaultConfig()
	cfg.BrokerID, cfg.ClusterID, cfg.DataDir = int32(fake.ID()), "test", t.TempDir()
	cfg.Listeners = []Listener{{Name: "clients", Bind: "127.0.0.1:0", Host: "127.0.0.1"}}
	cfg.API.OffsetsPartitions = 1
	log := slog.New(slog.DiscardHandler)
	var err error
	cfg.Admin, err = httpserver.New(httpserver.DefaultConfig(), httpserver.NewRegistry("v1.2.3", func() uint64 { return 0 }), log)
	if err != nil {
		t.Fatal(err)
	}
	b, err := New(cfg, MetadataLog{Client: fake}, log)
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Listen(); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- b.Run(ctx, nil) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Errorf("run: %v", err)
		}
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr("clients").String()), kgo.ConsumeTopics("orders"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	work, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := kadm.NewClient(client).CreateTopic(work, 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	if err := client.ProduceSync(work, &kgo.Record{Topic: "orders", Value: []byte("a")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if fetches := client.PollFetches(work); fetches.NumRecords() != 1 {
		t.Fatalf("fetched %d records: %v", fetches.NumRecords(), fetches.Err())
	}
	var read kadm.Offsets
	read.AddOffset("orders", 0, 1, -1)
	if err := kadm.NewClient(client).CommitAllOffsets(work, "billing", read); err != nil {
		t.Fatal(err)
	}
	return b
}

var (
	description = regexp.MustCompile(`fqName: "([^"]*)", help: "((?:[^"\\]|\\.)*)",.* constLabels: {([^}]*)}, variableLabels: {([^}]*)}`)
	constLabel  = regexp.MustCompile(`(\w+)="`)
	row         = regexp.MustCompile("(?m)^\\| `((?:quorate|kafka)_[a-z_]+)` \\| (\\w+) \\| ([^|]*?) \\| [^|]+ \\|$")
)

// shownBy returns the metrics of a broker, those without series included, and their
// help. Go's own are left out.
func shownBy(t *testing.T, b *Broker) (all map[string]shown, helps map[string]string) {
	reg := b.registry
	reg.MustRegister(b.namedMetrics().Topics(httpserver.Scraper{Principal: "User:monitor"}))
	all, helps = map[string]shown{}, map[string]string{}
	descs := make(chan *prometheus.Desc)
	go func() {
		reg.Describe(descs)
		close(descs)
	}()
	for d := range descs {
		m := description.FindStringSubmatch(d.String())
		if m == nil {
			t.Fatalf("cannot read %s", d)
		}
		var labels []string
		for _, l := range constLabel.FindAllStringSubmatch(m[3], -1) {
			labels = append(labels, l[1])
		}
		if m[4] != "" {
			labels = append(labels, strings.Split(m[4], ",")...)
		}
		all[m[1]], helps[m[1]] = shown{labels: listed(labels)}, m[2]
	}
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range append(families, clusterMetrics(t, b)...) {
		labels := map[string]bool{}
		for _, m := range f.GetMetric() {
			for _, l := range m.GetLabel() {
				labels[l.GetName()] = true
			}
		}
		all[f.GetName()] = shown{kindOfMetric(f.GetType()), listed(slices.Collect(maps.Keys(labels)))}
		helps[f.GetName()] = f.GetHelp()
	}
	maps.DeleteFunc(all, func(name string, _ shown) bool {
		return !strings.HasPrefix(name, "quorate_") && !strings.HasPrefix(name, "kafka_")
	})
	return all, helps
}

func clusterMetrics(t *testing.T, b *Broker) []*dto.MetricFamily {
	write, err := b.namedMetrics().Cluster(t.Context(), httpserver.Scraper{Principal: "User:monitor"})
	if err != nil {
		t.Fatal(err)
	}
	var page bytes.Buffer
	if err := write(&page); err != nil {
		t.Fatal(err)
	}
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(&page)
	if err != nil {
		t.Fatal(err)
	}
	return slices.Collect(maps.Values(families))
}

func kindOfMetric(t dto.MetricType) string { return strings.ToLower(t.String()) }

// listed formats labels as on the page.
func listed(labels []string) string {
	slices.Sort(labels)
	for i, l := range labels {
		labels[i] = fmt.Sprintf("`%s`", l)
	}
	return strings.Join(labels, ", ")
}

// documented reads the page's table.
func documented(t *testing.T) map[string]shown {
	page, err := os.ReadFile(metricsPage)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]shown{}
	for _, m := range row.FindAllStringSubmatch(string(page), -1) {
		if _, twice := all[m[1]]; twice {
			t.Errorf("%s has %s twice", metricsPage, m[1])
		}
		all[m[1]] = shown{m[2], m[3]}
	}
	if len(all) == 0 {
		t.Fatalf("%s has no table of metrics", metricsPage)
	}
	return all
}
