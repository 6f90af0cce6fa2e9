package telemetry

import (
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	otlp "go.opentelemetry.io/proto/otlp/metrics/v1"

	"github.com/quorate/quorate/protocol"
)

const (
	// namespace keeps a client from spoofing the broker's metrics.
	namespace = "kafka_client_"
	// Every series has the same help and no type: two clients that disagreed about either
	// would make the whole page invalid.
	help = "Pushed by a Kafka client."

	// Memory overhead of a series beyond its text, in bytes.
	reportOverhead = 512
	seriesOverhead = 400
	labelOverhead  = 120
	// maxReportBytes is one client's share of the store.
	maxReportBytes = storeBytes / 8
)

// series is the latest value of one metric with one set of labels.
type series struct {
	prometheus.Metric
	sum   bool
	bytes int // approximate memory use
}

// converter turns one push into Prometheus series.
type converter struct {
	identity prometheus.Labels
	series   map[string]series // by name and labels: a duplicate would make the whole page invalid
	bytes    int
}

// convert returns the subscribed gauges and sums of a push, and their approximate memory use.
func convert(data *otlp.MetricsData, client Client, s Subscription) (all map[string]series, bytes int, err error) {
	c := converter{
		identity: prometheus.Labels{"client_id": strings.ToValidUTF8(client.ID, "?"), "client_instance_id": client.instance()},
		series:   map[string]series{},
		bytes:    reportOverhead,
	}
	for _, resource := range data.GetResourceMetrics() {
		shared := labelsOf(resource.GetResource().GetAttributes())
		for _, scope := range resource.GetScopeMetrics() {
			for _, metric := range scope.GetMetrics() {
				if !s.covers(metric.GetName()) {
					continue
				}
				if err := c.add(metric, shared); err != nil {
					return nil, 0, err
				}
			}
		}
	}
	return c.series, c.bytes, nil
}

func (c *converter) add(metric *otlp.Metric, shared prometheus.Labels) error {
	name := namespace + identifier(strings.TrimPrefix(metric.GetName(), "org.apache.kafka."))
	points := metric.GetGauge().GetDataPoints()
	if sum := metric.GetSum(); sum != nil {
		points = sum.GetDataPoints()
	}
	for _, point := range points {
		labels := labelsOf(point.GetAttributes())
		maps.Copy(labels, shared)
		maps.Copy(labels, c.identity)
		key := fmt.Sprintf("%s%q", name, labels)
		bytes := seriesOverhead + labelOverhead*len(labels) + 2*len(key)
		if c.bytes += bytes; c.bytes > maxReportBytes {
			return protocol.Errorf(protocol.TelemetryTooLarge, "the push has too many series: subscribe to fewer metrics")
		}
		value := point.GetAsDouble() + float64(point.GetAsInt()) // only one is set
		sample, err := prometheus.NewConstMetric(prometheus.NewDesc(name, help, nil, labels), prometheus.UntypedValue, value)
		if err != nil {
			return protocol.Errorf(protocol.InvalidRecord, "client metric %s: %v", name, err)
		}
		c.series[key] = series{sample, metric.GetSum() != nil, bytes}
	}
	return nil
}

// labelsOf leaves out empty values, which Prometheus treats as absent.
func labelsOf(attributes []*common.KeyValue) prometheus.Labels {
	labels := prometheus.Labels{}
	for _, a := range attributes {
		value := a.GetValue().GetStringValue()
		if number, ok := a.GetValue().GetValue().(*common.AnyValue_IntValue); ok {
			value = strconv.FormatInt(number.IntValue, 10)
		}
		if name := strings.TrimLeft(identifier(a.GetKey()), "_0123456789"); name != "" && value != "" {
			labels[name] = value
		}
	}
	return labels
}

// identifier replaces the characters that Prometheus does not allow in a name.
func identifier(name string) string {
	return strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' {
			return r
		}
		return '_'
	}, name)
}
