package telemetry

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	otlp "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

const limit = 1 << 20

type fixture struct {
	*Receiver
	t   testing.TB
	reg *prometheus.Registry
}

func subscribed(t testing.TB, configs ...map[string]string) fixture {
	reg := prometheus.NewRegistry()
	f, all := fixture{NewReceiver(slog.New(slog.DiscardHandler), reg), t, reg}, rules{}
	for i, config := range configs {
		rule, err := parseRule(config)
		if err != nil {
			t.Fatal(err)
		}
		all[fmt.Sprint(i)] = rule
	}
	f.rules.Store(&all)
	return f
}

func gauge(name string, value float64, attributes ...string) *otlp.Metric {
	point := &otlp.NumberDataPoint{Value: &otlp.NumberDataPoint_AsDouble{AsDouble: value}}
	for pair := range slices.Chunk(attributes, 2) {
		point.Attributes = append(point.Attributes, &common.KeyValue{Key: pair[0], Value: &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: pair[1]}}})
	}
	return &otlp.Metric{Name: name, Data: &otlp.Metric_Gauge{Gauge: &otlp.Gauge{DataPoints: []*otlp.NumberDataPoint{point}}}}
}

func (f fixture) push(instance byte, metrics ...*otlp.Metric) Push {
	payload, err := proto.Marshal(&otlp.MetricsData{ResourceMetrics: []*otlp.ResourceMetrics{{ScopeMetrics: []*otlp.ScopeMetrics{{Metrics: metrics}}}}})
	if err != nil {
		f.t.Fatal(err)
	}
	c := Client{Instance: [16]byte{instance}, ID: "app"}
	return Push{Client: c, Subscription: f.Subscription(c).ID(), Payload: payload}
}

func (f fixture) answers(p Push, want protocol.ErrorCode) {
	f.t.Helper()
	if err := f.Receive(p, limit); protocol.CodeOf(err) != want {
		f.t.Errorf("got %v, want %v", err, want)
	}
}

func (f fixture) shows(want ...string) {
	f.t.Helper()
	families, err := f.reg.Gather()
	if err != nil {
		f.t.Fatal(err)
	}
	var got []string
	for _, family := range families {
		name, ok := strings.CutPrefix(family.GetName(), namespace)
		if !ok {
			continue
		}
		for _, m := range family.GetMetric() {
			words := []string{name}
			for _, l := range m.GetLabel() {
				if l.GetName() != "client_instance_id" {
					words = append(words, l.GetName()+"="+l.GetValue())
				}
			}
			got = append(got, fmt.Sprint(strings.Join(words, " "), " ", m.GetUntyped().GetValue()))
		}
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("got series %q, want %q", got, want)
	}
}

func TestMatchingSubscriptionsAreMerged(t *testing.T) {
	f := subscribed(t,
		map[string]string{"metrics": "b,a", "interval.ms": "600000", "match": "client_id=shop.*"},
		map[string]string{"metrics": "c,a", "interval.ms": "1000", "match": "client_id=shop-1, client_software_name=java"},
		map[string]string{"metrics": "*", "match": `client_source_address=127\.0\.0\.2`})
	for client, want := range map[Client]string{
		{ID: "workshop"}:                 "{[] 5m0s}",
		{ID: "shop-1"}:                   "{[a b] 10m0s}",
		{ID: "shop-1", Software: "java"}: "{[a b c] 1s}",
		{ID: "shop", Host: "127.0.0.2"}:  "{[*] 5m0s}",
	} {
		if got := fmt.Sprint(f.Subscription(client)); got != want {
			t.Errorf("%+v: got %s, want %s", client, got, want)
		}
	}
}

func TestClientLifecycle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := subscribed(t, map[string]string{"metrics": "org.apache.kafka.", "interval.ms": "60000"})
		const lag = "org.apache.kafka.consumer.lag"
		f.answers(f.push(1, gauge(lag, 1, "topic", "a"), gauge("unsubscribed", 1)), protocol.None)
		f.answers(f.push(1, gauge(lag, 2)), protocol.ThrottlingQuotaExceeded)
		time.Sleep(2 * time.Minute)
		f.shows("consumer_lag client_id=app topic=a 1")
		f.answers(f.push(1, gauge(lag, 3)), protocol.None)
		last := f.push(1, gauge(lag, 4))
		last.Terminating = true
		f.answers(last, protocol.None)
		f.answers(last, protocol.InvalidRequest)
		f.shows("consumer_lag client_id=app 4")
		time.Sleep(2 * time.Minute)
		f.shows()
	})
}

func TestUnchangedSumsStay(t *testing.T) {
	f := subscribed(t, map[string]string{"metrics": "*"})
	total := gauge("total", 7)
	total.Data = &otlp.Metric_Sum{Sum: &otlp.Sum{DataPoints: total.GetGauge().GetDataPoints()}}
	f.answers(f.push(1, total, gauge("rate", 1)), protocol.None)
	empty := f.push(1)
	empty.Terminating = true
	f.answers(empty, protocol.None)
	f.shows("total client_id=app 7")
}

func TestFullStoreKeepsItsClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := subscribed(t, map[string]string{"metrics": "*", "interval.ms": "1000"})
		f.answers(f.push(1, gauge("a", 1)), protocol.None)
		f.store.free = 0
		time.Sleep(time.Second)
		f.answers(f.push(2, gauge("b", 1)), protocol.TelemetryTooLarge)
		f.answers(f.push(1, gauge("a", 2)), protocol.None)
		time.Sleep(2 * minLifetime)
		f.answers(f.push(2, gauge("b", 1)), protocol.None)
		f.shows("b client_id=app 1")
	})
}

func TestDecodingIsRateLimited(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*Push, int)
		burst  int
		want   protocol.ErrorCode
	}{
		"invalid pushes":   {func(p *Push, _ int) { p.Payload = p.Payload[:5] }, senderRate / failureCost, protocol.InvalidRecord},
		"new instance ids": {func(p *Push, i int) { copy(p.Client.Instance[1:], fmt.Sprint(i)) }, senderRate / minCost, protocol.None},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := subscribed(t, map[string]string{"metrics": "*"})
				p, other := f.push(1, gauge("a", 1)), f.push(2, gauge("a", 1))
				for i := range tt.burst {
					tt.change(&p, i)
					f.answers(p, tt.want)
				}
				tt.change(&p, tt.burst)
				f.answers(p, protocol.ThrottlingQuotaExceeded)
				other.Client.Principal = "User:bob"
				f.answers(other, protocol.None)
				time.Sleep(time.Second)
				f.answers(p, tt.want)
			})
		})
	}
}

//test:omit race:gate
func TestOneSenderCannotFillTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := subscribed(t, map[string]string{"metrics": "*", "interval.ms": "1000"})
		large := gauge("a", 1, "label", strings.Repeat("x", 1_000_000)) // takes 2 MB
		push := func(instance byte, host string, want protocol.ErrorCode) {
			t.Helper()
			p := f.push(instance, large)
			p.Client.Host = host
			f.answers(p, want)
			time.Sleep(time.Second)
		}
		for i := range byte(8) {
			push(1+i, "a", protocol.None)
		}
		push(9, "a", protocol.TelemetryTooLarge)
		push(1, "a", protocol.None)
		push(10, "b", protocol.None)
		push(10, "a", protocol.TelemetryTooLarge)
		push(1, "b", protocol.None) // makes room on a
		push(9, "a", protocol.None)
		time.Sleep(2 * minLifetime)
		f.shows()
		if f.store.free != storeBytes || len(f.store.used) > 0 {
			t.Errorf("the empty store has %d bytes free, and senders use %v", f.store.free, f.store.used)
		}
	})
}

func TestOddNamesKeepThePageValid(t *testing.T) {
	f := subscribed(t, map[string]string{"metrics": "*"})
	p := f.push(1, gauge("a.b", 1), gauge("a-b", 2, "empty", ""), gauge("c", 3, "__name__", "x", "client.id", "other", "", "y"))
	p.Client.ID = "\xff"
	f.answers(p, protocol.None)
	f.shows("a_b client_id=? 2", "c client_id=? name__=x 3")
}

//test:omit race:gate
func TestRefusedPushes(t *testing.T) {
	expanding, err := record.Compress(nil, record.Zstd, make([]byte, 2*limit))
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		change func(*Push)
		want   protocol.ErrorCode
	}{
		"no instance":             {func(p *Push) { p.Client.Instance[0] = 0 }, protocol.InvalidRequest},
		"old subscription":        {func(p *Push) { p.Subscription++ }, protocol.UnknownSubscriptionID},
		"unknown codec":           {func(p *Push) { p.Codec = 5 }, protocol.UnsupportedCompressionType},
		"wrong codec":             {func(p *Push) { p.Codec = record.Zstd }, protocol.InvalidRecord},
		"cut short":               {func(p *Push) { p.Payload = p.Payload[:5] }, protocol.InvalidRecord},
		"large":                   {func(p *Push) { p.Payload = make([]byte, limit+1) }, protocol.TelemetryTooLarge},
		"large when decompressed": {func(p *Push) { p.Codec, p.Payload = record.Zstd, expanding }, protocol.TelemetryTooLarge},
		"many messages":           {func(p *Push) { p.Payload = bytes.Repeat([]byte{0x0a, 0}, maxMessages) }, protocol.TelemetryTooLarge},
		"many series":             {func(p *Push) { p.Payload = bytes.Repeat(p.Payload, 15_000) }, protocol.TelemetryTooLarge},
	} {
		t.Run(name, func(t *testing.T) {
			f := subscribed(t, map[string]string{"metrics": "*"})
			p := f.push(1, gauge("a", 1))
			tt.change(&p)
			f.answers(p, tt.want)
			f.shows()
		})
	}
}

func FuzzPush(f *testing.F) {
	f.Add(subscribed(f).push(1, gauge("a.b", 1, "topic", "x"), gauge("a.b", 2, "topic", "y")).Payload)
	f.Fuzz(func(t *testing.T, payload []byte) {
		r := subscribed(t, map[string]string{"metrics": "*"})
		p := r.push(1)
		p.Payload = payload
		refused := r.Receive(p, limit)
		if _, err := r.reg.Gather(); err != nil {
			t.Errorf("the page is invalid after a push that gave %v: %v", refused, err)
		}
	})
}
