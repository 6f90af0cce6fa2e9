package controller

import (
	"testing"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

func TestKafkasValuesAreTakenUnlessRisky(t *testing.T) {
	brokers, group := metadata.ResourceOf(metadata.BrokerResource, ""), metadata.ResourceOf(metadata.GroupResource, "g")
	for _, c := range []struct {
		of                  metadata.ConfigResource
		name, value, stored string // refused if nothing is stored
	}{
		{brokers, "log.segment.delete.delay.ms", "10000", "10000"},
		{brokers, "log.preallocate", "true", "true"},
		{brokers, "num.io.threads", "16", "16"},
		{brokers, "num.io.threads", "many", ""},
		{brokers, "remote.log.reader.threads", "20", "20"},
		{brokers, "log.cleaner.backoff.ms", "0", "1"},
		{brokers, "log.cleaner.threads", "100", "64"},
		{brokers, "log.retention.ms", "-5", "-1"},
		{brokers, "log.cleaner.threads", "0", ""},
		{brokers, "ssl.client.auth", "required", ""},
		{brokers, "max.connections.per.ip.overrides", "192.0.2.7:0", ""},
		{group, "streams.num.standby.replicas", "1", "1"},
		{group, "consumer.assignment.interval.ms", "0", "0"},
		{group, "errors.deadletterqueue.copy.record.enable", "true", "true"},
		{brokers, "errors.deadletterqueue.topic.name.prefix", "dead.", "dead."},
	} {
		r := emptyRound(t)
		code := setConfig(r, c.of.Type, c.of.Name, c.name, c.value)
		if got := r.delta.Config(c.of)[c.name]; got != c.stored || (code == protocol.None) != (c.stored != "") {
			t.Errorf("%s=%s: got %v and %q, want %q", c.name, c.value, code, got, c.stored)
		}
	}
}

func TestNamingADeadLetterTopic(t *testing.T) {
	for value, want := range map[string]protocol.ErrorCode{
		"dlq.jobs":            protocol.None,
		"no-prefix":           protocol.None,
		"":                    protocol.None,
		"__consumer_offsets":  protocol.InvalidConfig,
		" __consumer_offsets": protocol.InvalidConfig,
		"dlq.two words":       protocol.InvalidConfig,
	} {
		wantCode(t, value, setConfig(emptyRound(t), metadata.GroupResource, "g", settings.DeadLetterTopic, value), want)
	}
}

func TestSubnetIsStoredWithoutItsHostBits(t *testing.T) {
	rule := denyBob()
	rule.Host = "192.0.2.9/24"
	r := emptyRound(t)
	refusal := createACL(r, rule)
	if stored := r.delta.ACLs().Find(acl.AnyBinding()); len(stored) != 1 || stored[0].Host != "192.0.2.0/24" {
		t.Errorf("got %q and %v", refusal, stored)
	}
}
