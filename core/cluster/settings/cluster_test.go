package settings

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// ownSettings are the settings that each broker may have its own value of, by the reason why that is safe.
var ownSettings = map[string]string{
	"it sizes or paces work, and changes no outcome": `
		log.retention.check.interval.ms log.cleaner.threads log.cleaner.dedupe.buffer.size log.cleaner.io.max.bytes.per.second
		log.cleaner.backoff.ms remote.log.manager.task.interval.ms remote.log.manager.copier.thread.pool.size remote.log.reader.threads
		remote.log.reader.cache.bytes log.max.open.files replica.fetch.wait.max.ms replica.fetch.min.bytes replica.fetch.max.bytes
		replica.fetch.response.max.bytes replica.high.watermark.checkpoint.interval.ms leader.replication.throttled.rate
		follower.replication.throttled.rate log.page.cache.management.enable log.burst.cache.bytes log.scrub.interval.ms
		log.scrub.bytes.per.second offsets.retention.check.interval.ms transaction.forgotten.check.interval.ms
		max.incremental.fetch.session.cache.slots fetch.max.bytes max.request.partition.size.limit
		sasl.oauthbearer.jwks.endpoint.refresh.ms connection.failed.authentication.delay.ms`,
	"it shapes the files, or decides when a copy of them is uploaded; nothing goes before its retention": `
		log.segment.bytes log.roll.hours log.roll.ms log.roll.jitter.hours log.roll.jitter.ms log.index.interval.bytes
		log.index.size.max.bytes compression.type compression.gzip.level compression.lz4.level compression.zstd.level
		log.remote.copy.lag.ms log.remote.copy.lag.bytes remote.log.upload.interval.ms`,
	"it describes the machine": `
		wal.dir wal.segment.bytes wal.size.bytes disk.min.free.bytes disk.max.bytes sasl.oauthbearer.jwks.endpoint.url
		sasl.oauthbearer.allow.unverified.issuer sasl.oauthbearer.allow.unverified.audience`,
	"it refuses a request, and the client is told": `
		telemetry.max.bytes message.max.bytes max.decompressed.message.bytes produce.check.records offset.metadata.max.bytes
		transaction.max.timeout.ms socket.request.max.bytes queued.max.request.bytes max.connections max.connections.per.ip
		max.connection.creation.rate max.connection.creation.rate.per.ip connections.max.idle.ms group.min.session.timeout.ms
		group.max.session.timeout.ms group.max.size group.consumer.max.size group.share.max.size group.share.max.share.sessions
		group.consumer.min.session.timeout.ms group.consumer.max.session.timeout.ms group.consumer.min.heartbeat.interval.ms
		group.consumer.max.heartbeat.interval.ms group.share.min.session.timeout.ms group.share.max.session.timeout.ms
		group.share.min.heartbeat.interval.ms group.share.max.heartbeat.interval.ms group.share.min.record.lock.duration.ms
		group.share.max.record.lock.duration.ms group.share.min.delivery.count.limit group.share.max.delivery.count.limit
		group.share.min.partition.max.record.locks group.share.max.partition.max.record.locks`,
	"it decides who does the work, or when a failure is noticed": `
		replica.lag.time.max.ms replica.selector.class auto.leader.rebalance.enable leader.imbalance.check.interval.seconds
		broker.session.timeout.ms broker.heartbeat.interval.ms broker.stall.timeout.ms group.initial.rebalance.delay.ms
		group.consumer.session.timeout.ms group.consumer.heartbeat.interval.ms group.consumer.assignors
		group.consumer.migration.policy group.share.session.timeout.ms group.share.heartbeat.interval.ms
		group.share.record.lock.duration.ms group.share.partition.max.record.locks`,
	"it lays out a new topic, once": `
		num.partitions offsets.topic.num.partitions transaction.state.log.num.partitions transaction.state.log.segment.bytes`,
	"one node is meant to be able to hold the level": FeatureLevelDelay,
}

// A new setting fails here until it is in ClusterSettings or in ownSettings. It belongs to the cluster if one node's value
// could delete, compact or expire data, weaken durability, or let a client in.
func TestEverySettingIsClassified(t *testing.T) {
	own := map[string]bool{}
	for _, names := range ownSettings {
		for name := range strings.FieldsSeq(names) {
			own[name] = true
		}
	}
	for _, s := range Brokers {
		inNoFile := s.Key != "" || s.Scope != Anywhere
		if inNoFile || s.Fixed() || s.Inert {
			continue
		}
		if own[s.Name] == (OfCluster(s.Name) != nil) {
			t.Errorf("%s must be in exactly one of ClusterSettings and ownSettings", s.Name)
		}
		delete(own, s.Name)
	}
	if len(own) > 0 {
		t.Errorf("ownSettings has settings that need no classification: %v", slices.Sorted(maps.Keys(own)))
	}
}

// Tools write back what they were shown.
func TestProvisionalValuesAreValid(t *testing.T) {
	for _, c := range ClusterSettings {
		if c.safest == nil || c.Weakens(c.Default(), c.Default()) {
			t.Errorf("%s needs a choice of the safest that accepts an unchanged value", c.Name)
		}
		for name, value := range c.Lines(c.Provisional([]string{c.Default()})) {
			def, _ := Broker(name)
			if _, err := def.Check(value); err != nil {
				t.Errorf("%s=%s: %v", name, value, err)
			}
		}
	}
}

func TestProvisional(t *testing.T) {
	for _, tt := range []struct{ name, proposals, want string }{
		{"log.retention.ms", "1000|2000", "-1"},
		{"log.retention.bytes", "1000", "-1"},
		{"log.cleanup.policy", "compact|delete", ""},
		{"log.cleanup.policy", "compact|compact", "compact"},
		{"unclean.leader.election.enable", "true", "false"},
		{"delete.topic.enable", "true|false", "false"},
		{"min.insync.replicas", "1|", ""},
		{"min.insync.replicas", "|2", "2"},
		{"default.replication.factor", "2|", ""},
		{"wal.sync", "os|interval", "interval"},
		{"wal.sync", "os|always|interval", "always"},
		{"wal.sync.interval.ms", "100|20", "20"},
		{Replication, "isr|etcd-raft", "etcd-raft"},
		{Authorizer, "false|true|false", "true"},
		{SuperUsers, "User:a;User:b|User:b;User:c", "User:b"},
		{AllowIfNoACL, "true|false", "false"},
		{"connections.max.reauth.ms", "0|9000|500", "500"},
		{"sasl.oauthbearer.expected.issuer", "|idp", "idp"},
	} {
		if got := OfCluster(tt.name).Provisional(strings.Split(tt.proposals, "|")); got != tt.want {
			t.Errorf("%s with %s: got %q, want %q", tt.name, tt.proposals, got, tt.want)
		}
	}
}
