package broker_test

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// describe returns the settings of a topic or broker by name.
func describe(ctx context.Context, t *testing.T, client kmsg.Requestor, kind kmsg.ConfigResourceType, name string, only ...string) map[string]kmsg.DescribeConfigsResponseResourceConfig {
	t.Helper()
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms, req.IncludeDocumentation = true, true
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: only}}
	resp, err := req.RequestWith(ctx, client)
	must.NoError(t, err)
	if code := resp.Resources[0].ErrorCode; code != 0 {
		t.Fatalf("describe %s %q: error %d", kind, name, code)
	}
	all := map[string]kmsg.DescribeConfigsResponseResourceConfig{}
	for _, c := range resp.Resources[0].Configs {
		all[c.Name] = c
	}
	return all
}

// A topic reports the correct source for each value.
func TestTopicSources(t *testing.T) {
	for _, static := range []metadata.Static{nil, {"log.retention.hours": "24"}} {
		b := startBroker(t, func(c *broker.Config) { c.Static = static })
		ctx, client := within(t, 30*time.Second), b.client(t)
		_, err := kadm.NewClient(client).CreateTopic(ctx, 1, 1, nil, "orders")
		must.NoError(t, err)
		all := describe(ctx, t, client, kmsg.ConfigResourceTypeTopic, "orders")
		if len(all) != len(settings.Topics)-1 { // the internal setting is hidden
			t.Errorf("%d settings, want %d", len(all), len(settings.Topics)-1)
		}
		for name, c := range all {
			source, synonyms := kmsg.ConfigSourceDefaultConfig, 1
			if name == "retention.ms" && static != nil {
				source, synonyms = kmsg.ConfigSourceStaticBrokerConfig, 2
				if *c.Value != "86400000" {
					t.Errorf("retention.ms is %s, want 86400000", *c.Value)
				}
			}
			if c.Source != source || len(c.ConfigSynonyms) > synonyms || c.Value == nil || c.Documentation == nil || c.ReadOnly {
				t.Errorf("with %v in the file: %+v", static, c)
			}
		}
	}
}

// A broker reports every setting with its effective value.
func TestBrokerSettings(t *testing.T) {
	b := startBroker(t, func(c *broker.Config) { c.Static = metadata.Static{"num.partitions": "7", "log.cleaner.threads": "2"} })
	ctx, client := within(t, 30*time.Second), b.client(t)
	alter := func(broker, name string, value *string) {
		t.Helper()
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: value}
		if value == nil {
			change.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: broker, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change},
		}}
		resp, err := req.RequestWith(ctx, client)
		must.NoError(t, err)
		if r := resp.Resources[0]; r.ErrorCode != 0 {
			t.Fatalf("set %s: %s", name, *r.ErrorMessage)
		}
	}
	alter("", "log.cleaner.threads", new("3"))
	alter("1", "log.cleaner.threads", new("4"))

	all := describe(ctx, t, client, kmsg.ConfigResourceTypeBroker, "1")
	for _, s := range settings.Brokers {
		c, listed := all[s.Name]
		if listed == s.Internal || listed && (c.Documentation == nil || c.ReadOnly == (s.Dynamic || settings.OfCluster(s.Name) != nil) || c.ConfigType != kmsg.ConfigType(s.Type)) {
			t.Errorf("%s: %+v", s.Name, c)
		}
	}
	for _, want := range []struct {
		name, value string
		source      kmsg.ConfigSource
		synonyms    int
	}{
		{"num.partitions", "7", kmsg.ConfigSourceStaticBrokerConfig, 2},
		{"log.cleaner.threads", "4", kmsg.ConfigSourceDynamicBrokerConfig, 4},
		{"auto.create.topics.enable", "true", kmsg.ConfigSourceDefaultConfig, 1},
	} {
		if c := all[want.name]; *c.Value != want.value || c.Source != want.source || len(c.ConfigSynonyms) != want.synonyms {
			t.Errorf("got %+v, want %+v", c, want)
		}
	}
	if one, list := all["log.dir"].Value, all["log.dirs"].Value; one == nil || list == nil || *one != *list || *one == "" {
		t.Errorf("log.dir is %v, log.dirs %v", one, list)
	}
	if c := all["log.retention.ms"]; c.Value != nil {
		t.Errorf("log.retention.ms is %q, want null", *c.Value)
	}
	if got := describe(ctx, t, client, kmsg.ConfigResourceTypeBroker, "1", "num.partitions", "no.such"); len(got) != 1 {
		t.Errorf("asked for one setting, got %d", len(got))
	}
	if got := describe(ctx, t, client, kmsg.ConfigResourceTypeBroker, ""); len(got) != 1 || *got["log.cleaner.threads"].Value != "3" {
		t.Errorf("got cluster-wide settings %+v, want only log.cleaner.threads=3", got)
	}

	alter("1", "max.connections.per.ip", new("1"))
	if served(t, b.addr) {
		t.Error("a second connection is served although max.connections.per.ip is 1")
	}
	alter("1", "max.connections.per.ip", nil)
	if !served(t, b.addr) {
		t.Error("a second connection is refused although max.connections.per.ip is back at its default")
	}
}

// Tools ask which resources have a configuration before they describe all of a type.
func TestListConfigResources(t *testing.T) {
	b := startBroker(t, nil)
	ctx, client := within(t, 30*time.Second), b.client(t)
	_, err := kadm.NewClient(client).CreateTopic(ctx, 1, 1, nil, "orders")
	must.NoError(t, err)
	for _, tt := range []struct {
		types []int8
		want  string
		code  int16
	}{
		{nil, "TOPIC orders, BROKER 1", 0}, {[]int8{4}, "BROKER 1", 0}, {[]int8{32, 16}, "", 0}, {[]int8{77}, "", int16(protocol.UnsupportedVersion)},
	} {
		req := kmsg.NewPtrListConfigResourcesRequest()
		req.ResourceTypes = tt.types
		resp, err := req.RequestWith(ctx, client)
		must.NoError(t, err)
		var got []string
		for _, r := range resp.ConfigResources {
			got = append(got, kmsg.ConfigResourceType(r.Type).String()+" "+r.Name)
		}
		if strings.Join(got, ", ") != tt.want || resp.ErrorCode != tt.code {
			t.Errorf("types %v: got %v, error %d", tt.types, got, resp.ErrorCode)
		}
	}
}

// served reports whether a new connection gets a response.
func served(t *testing.T, addr string) bool {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	must.NoError(t, err)
	defer conn.Close()
	must.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	if _, err := conn.Write(frameOf(kmsg.NewPtrApiVersionsRequest())); err != nil {
		return false
	}
	_, err = io.ReadFull(conn, make([]byte, 4))
	return err == nil
}

// Every described value can be set, because tools copy a topic with all its settings and restore a broker's previous
// ones.
func TestDescribedSettingsAreAccepted(t *testing.T) {
	b := startBroker(t, nil)
	ctx, client := within(t, time.Minute), b.client(t)
	adm := kadm.NewClient(client)
	_, err := adm.CreateTopic(ctx, 1, 1, nil, "orders")
	must.NoError(t, err)

	shown := map[string]*string{}
	for name, c := range describe(ctx, t, client, kmsg.ConfigResourceTypeTopic, "orders") {
		shown[name] = c.Value
	}
	_, err = adm.CreateTopic(ctx, 1, 1, shown, "copy")
	must.NoError(t, err)
	for name, c := range describe(ctx, t, client, kmsg.ConfigResourceTypeTopic, "copy") {
		if c.Source != kmsg.ConfigSourceDynamicTopicConfig || *c.Value != *shown[name] {
			t.Errorf("%s of the copy is %q, want %q", name, *c.Value, *shown[name])
		}
	}

	for _, brokers := range [][]int32{{1}, nil} { // nil: all
		before := describe(ctx, t, client, kmsg.ConfigResourceTypeBroker, "1")
		var set, reset []kadm.AlterConfig
		for name, c := range before {
			if !c.ReadOnly && c.Value != nil {
				set = append(set, kadm.AlterConfig{Name: name, Value: c.Value})
				reset = append(reset, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
			}
		}
		for _, changes := range [][]kadm.AlterConfig{set, reset} {
			altered, err := adm.AlterBrokerConfigs(ctx, changes, brokers...)
			must.NoError(t, err)
			must.NoError(t, altered[0].Err)
			for name, c := range describe(ctx, t, client, kmsg.ConfigResourceTypeBroker, "1") {
				if want := before[name].Value; c.Value != nil && (want == nil || *c.Value != *want) {
					t.Errorf("%s has changed to %q", name, *c.Value)
				}
			}
		}
	}
}
