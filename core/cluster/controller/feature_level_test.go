package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/metadata/metadatapb"
	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

const (
	first  = metadata.FirstFeatureLevel
	latest = metadata.LatestFeatureLevel
)

var emptyLoglet = metadata.Loglet{ID: metadata.FirstLoglet, Backend: "b", Members: []consensus.Member{{BrokerID: 1}}, Leader: metadata.NoLeader}

var mirroredOrders = metadata.MirrorTopicRecord{MirrorTopic: metadata.MirrorTopic{TopicID: orders, Source: "old"}}

// everyRecord returns a record of each kind with all its fields set.
func everyRecord() map[string]metadata.Record {
	name := metadata.Endpoint{Name: "n", Host: "h", Port: 1, Security: "SSL"}
	resource := metadata.ConfigResource{Type: metadata.TopicResource, Name: "orders"}
	joining := &metadata.Slot{Loglet: emptyLoglet.ID, Stage: metadata.Joining}
	return map[string]metadata.Record{
		"cluster":             metadata.ClusterRecord{ID: "test"},
		"registration":        metadata.RegisterBrokerRecord{ID: 9, Epoch: 99, Incarnation: metadata.UUID{1}, Rack: "r", Listeners: []metadata.Endpoint{name}, Cluster: name, Fenced: true, Replica: 9},
		"registration level":  metadata.RegisterBrokerRecord{ID: 9, Epoch: 99, FeatureLevel: latest},
		"broker change":       metadata.BrokerChangeRecord{ID: 1, Epoch: 1, Fenced: new(true), InControlledShutdown: new(true)},
		"unregistration":      metadata.UnregisterBrokerRecord{ID: 1, Epoch: 1},
		"broker epoch":        metadata.BrokerEpochRecord{Next: 99},
		"replica id":          metadata.ReplicaIDRecord{Next: 99},
		"topic":               metadata.TopicRecord{Name: "t", ID: metadata.UUID{2}},
		"partition":           metadata.PartitionRecord{TopicID: orders, Partition: 1, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, LeaderEpoch: 1, PartitionEpoch: 1, Adding: []int32{1}},
		"partition change":    metadata.PartitionChangeRecord{TopicID: orders, Leader: new(int32(1)), ISR: []int32{1}, Replicas: []int32{1}, Reassignment: &metadata.Reassignment{Removing: []int32{1}}},
		"unclean partition":   metadata.PartitionRecord{TopicID: orders, Partition: 1, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, UncleanEpoch: 1},
		"unclean election":    metadata.PartitionChangeRecord{TopicID: orders, Leader: new(int32(1)), Unclean: true},
		"topic removal":       metadata.RemoveTopicRecord{ID: orders},
		"tombstone":           metadata.TombstoneRecord{TopicID: orders, Partition: 1, Broker: 1, PartitionEpoch: 1},
		"config":              metadata.ConfigRecord{Resource: resource, Name: "n", Value: new("v")},
		"dead-letter topic":   metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.GroupResource, "g"), Name: settings.DeadLetterTopic, Value: new("dlq.g")},
		"producer ids":        metadata.ProducerIDsRecord{BrokerID: 1, BrokerEpoch: 1, NextProducerID: 1000},
		"credential":          metadata.ScramCredentialRecord{User: "a", Mechanism: metadata.ScramSHA256},
		"acl of a subnet":     metadata.ACLRecord{Binding: acl.Binding{Pattern: acl.Pattern{Type: acl.Topic, Kind: acl.Literal}, Host: "127.0.0.0/8", Operation: acl.Read, Permission: acl.Deny}},
		"acl":                 metadata.ACLRecord{Binding: acl.Binding{Pattern: acl.Pattern{Type: acl.Topic, Kind: acl.Literal}, Operation: acl.Read, Permission: acl.Allow}},
		"quota":               metadata.ClientQuotaRecord{Entity: quota.Entity{User: quota.Default}, Rate: 1},
		"switch":              metadata.SwitchRecord{Switch: metadata.Switch{Highest: 1, Step: metadata.Prepared}},
		"offers with plugins": metadata.OffersRecord{Broker: 1, Offers: []metadata.Offer{{Backend: "b", Plugin: "toy"}}},
		"offers":              metadata.OffersRecord{Broker: 1, Offers: []metadata.Offer{{Backend: "b"}}},
		"loglet":              metadata.LogletRecord{Loglet: emptyLoglet},
		"loglet removal":      metadata.RemoveLogletRecord{ID: emptyLoglet.ID},
		"loglet id":           metadata.LogletIDRecord{Next: 9},
		"partition in a slot": metadata.PartitionRecord{TopicID: orders, Partition: 1, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, Slot: joining},
		"slot":                metadata.PartitionChangeRecord{TopicID: orders, Slot: joining},
		"no slot":             metadata.PartitionChangeRecord{TopicID: orders, Slot: &metadata.Slot{}},
		"leader epoch":        metadata.PartitionChangeRecord{TopicID: orders, MinLeaderEpoch: 7},
		"mirror":              metadata.MirrorRecord{Mirror: metadata.Mirror{Source: "other"}},
		"promoted ends":       metadata.MirrorMarkRecord{MirrorMark: metadata.MirrorMark{Source: "old", Kind: metadata.EndsMark, Name: "t"}},
		"mirrored topic":      mirroredOrders,
		"mirror position":     metadata.MirrorPositionRecord{TopicID: orders, MirrorPosition: metadata.MirrorPosition{From: 1}},
		"mirror mark":         metadata.MirrorMarkRecord{MirrorMark: metadata.MirrorMark{Source: "old", Kind: metadata.PromotedMark, Name: "t"}},
		"tier":                metadata.TierRecord{TierKey: metadata.TierKey{Topic: orders}, Tier: metadata.Tier{Version: 1, Era: 7}},
		"tier era":            metadata.TierEraRecord{Era: 7},
		"tier purge":          metadata.TierPurgeRecord{Topic: metadata.UUID{9}},
		"feature level":       metadata.FeatureLevelRecord{Level: latest},
	}
}

// kindOf returns the name of rec's kind in records.proto.
func kindOf(t *testing.T, rec metadata.Record) protoreflect.Name {
	t.Helper()
	data, err := metadata.EncodeRecords([]metadata.Record{rec})
	if err != nil {
		t.Fatal(err)
	}
	var batch metadatapb.RecordBatch
	if err := proto.Unmarshal(data, &batch); err != nil {
		t.Fatal(err)
	}
	r := batch.GetRecords()[0].ProtoReflect()
	return r.WhichOneof(r.Descriptor().Oneofs().ByName("kind")).Name()
}

// A record is rejected below the level it needs, with advice to upgrade.
func TestRecordsNeedTheirLevel(t *testing.T) {
	seen, kinds := map[int16]bool{}, map[protoreflect.Name]bool{}
	for name, rec := range everyRecord() {
		kinds[kindOf(t, rec)] = true
		needed, err := metadata.NeededFeatureLevel(rec)
		if err != nil {
			t.Fatal(err)
		}
		seen[needed] = true
		for level := first; level <= latest; level++ {
			if _, raises := rec.(metadata.FeatureLevelRecord); raises {
				continue // this record raises the level; updateFeatures validates it
			}
			records := append(brokerRecords(1), topicRecords("orders", orders, on(1, []int32{1}, 1))...)
			if level > first {
				records = append(records, metadata.FeatureLevelRecord{Level: level})
			}
			if level >= metadata.LogletsLevel {
				records = append(records, metadata.LogletRecord{Loglet: emptyLoglet})
			}
			if level >= metadata.MirrorLevel {
				records = append(records, metadata.MirrorRecord{Mirror: metadata.Mirror{Source: "old"}}, mirroredOrders)
			}
			r := testRound(image(t, records...))
			err := r.stage(rec)
			if allowed := needed <= level; allowed != (err == nil) || allowed != (len(r.steps) == 1) {
				t.Errorf("%s at level %d: got %v, but the record needs level %d", name, level, err, needed)
			}
			if err != nil && (protocol.CodeOf(err) != protocol.UnsupportedVersion || !strings.Contains(err.Error(), "quorate cluster upgrade")) {
				t.Errorf("%s is refused without advice: %v", name, err)
			}
		}
	}
	if !seen[first] || !seen[latest] {
		t.Errorf("the records cover levels %v, want the first and the latest", seen)
	}
	if all := (&metadatapb.Record{}).ProtoReflect().Descriptor().Fields(); len(kinds) != all.Len() {
		t.Errorf("tested %d of %d record kinds: add the new one to everyRecord", len(kinds), all.Len())
	}
}

func registerAs(r *trial, id int32, features []kmsg.BrokerRegistrationRequestFeature) *kmsg.BrokerRegistrationResponse {
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.BrokerID, req.ClusterID, req.IncarnationID, req.Features = id, "test", metadata.UUID{byte(id), 9}, features
	return r.brokers.registerBroker(req).resp.(*kmsg.BrokerRegistrationResponse)
}

// A new cluster gets the highest level that all its nodes support when the last one registers. An
// upgraded cluster keeps its level.
func TestFirstLevel(t *testing.T) {
	old := []kmsg.BrokerRegistrationRequestFeature(nil)
	tests := []struct {
		name     string
		founders []int32
		before   []metadata.Record // the log
		join     []int32
		features []kmsg.BrokerRegistrationRequestFeature
		want     int16
	}{
		{name: "a single node", join: []int32{1}, features: features(), want: latest},
		{name: "no brokers yet", want: first},
		{name: "two of three", founders: []int32{1, 2, 3}, join: []int32{1, 2}, features: features(), want: first},
		{name: "all three", founders: []int32{1, 2, 3}, join: []int32{1, 2, 3}, features: features(), want: latest},
		{name: "nodes of the first release", join: []int32{1, 2}, features: old, want: first},
		{name: "a broker with an unknown level", before: brokerRecords(1), join: []int32{2}, features: features(), want: first},
		{name: "a node that was restarted", before: []metadata.Record{metadata.BrokerEpochRecord{Next: 5}}, join: []int32{1}, features: features(), want: first},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := testRound(image(t, tt.before...), func(c *Config) { c.Founders = tt.founders })
			for _, id := range tt.join {
				if resp := registerAs(r, id, tt.features); resp.ErrorCode != 0 {
					t.Fatalf("broker %d: %v", id, code(resp.ErrorCode))
				}
			}
			r.reconcile()
			if r.broken != nil {
				t.Fatal(r.broken)
			}
			if got := r.delta.FeatureLevel(); got != tt.want {
				t.Errorf("got level %d, want %d", got, tt.want)
			}
		})
	}
}

func TestRegistrationNeedsTheLevel(t *testing.T) {
	r := testRound(image(t, metadata.ClusterRecord{ID: "test"}, metadata.FeatureLevelRecord{Level: latest}))
	refused := registerAs(r, 1, nil)
	if reason := reasonOf(&refused.UnknownTags); code(refused.ErrorCode) != protocol.UnsupportedVersion || !strings.Contains(reason, "start it with a newer version") {
		t.Errorf("a broker of the first release: %v, %s", code(refused.ErrorCode), reason)
	}
	later := features()
	later[0].MinSupportedVersion, later[0].MaxSupportedVersion = latest+1, latest+2
	if refused := registerAs(r, 1, later); code(refused.ErrorCode) != protocol.UnsupportedVersion {
		t.Errorf("a broker that no longer supports the level: %v", code(refused.ErrorCode))
	}
	if resp := registerAs(r, 1, features()); resp.ErrorCode != 0 {
		t.Errorf("a broker that supports the level was refused: %v", code(resp.ErrorCode))
	}
	if b, _ := r.delta.Broker(1); b == nil || b.FeatureLevel != latest {
		t.Errorf("got broker %+v, want feature level %d", b, latest)
	}
}

func TestUpdateFeatures(t *testing.T) {
	tests := []struct {
		name      string
		at        int16
		feature   string
		level     int16
		kind      int8
		version   int16 // request version; 0 means 2
		supported int16 // broker 2's highest level; 0 means unknown
		validate  bool
		want      string // substring of the error
		after     int16
	}{
		{name: "upgrade", at: first, level: latest, kind: upgrade, supported: latest, after: latest},
		{name: "v1 has results", at: first, level: latest, kind: upgrade, version: 1, supported: latest, after: latest},
		{name: "validate only", at: first, level: latest, kind: upgrade, supported: latest, validate: true, after: first},
		{name: "no change", at: latest, level: latest, kind: upgrade, supported: latest, after: latest},
		{name: "downgrade to the current level", at: latest, level: latest, kind: safeDowngrade, supported: latest, after: latest},
		{name: "no change while a broker is down", at: latest, level: latest, kind: upgrade, after: latest},
		{name: "an older broker", at: first, level: latest, kind: upgrade, supported: first, want: "Broker 2 only supports versions up to 1: upgrade it first", after: first},
		{name: "a broker that is down", at: first, level: latest, kind: upgrade, want: "broker 2 supports are not known yet", after: first},
		{name: "too high", at: first, level: latest + 1, kind: upgrade, supported: latest, want: "only supports versions 1-9", after: first},
		{name: "to level 0", at: latest, level: 0, kind: unsafeDowngrade, supported: latest, want: "only supports versions 1-9", after: latest},
		{name: "upgrade to a lower level", at: latest, level: first, kind: upgrade, supported: latest, want: "without setting the upgrade type", after: latest},
		{name: "safe downgrade", at: latest, level: first, kind: safeDowngrade, supported: latest, want: "might delete metadata", after: latest},
		{name: "unsafe downgrade", at: latest, level: first, kind: unsafeDowngrade, supported: latest, want: "not supported in this version", after: latest},
		{name: "downgrade to a higher level", at: first, level: latest, kind: safeDowngrade, supported: latest, want: "Can't downgrade to a newer version", after: first},
		{name: "no upgrade type", at: first, level: latest, kind: 0, supported: latest, want: "does not support the given upgrade type", after: first},
		{name: "Kafka's own feature", at: first, feature: "metadata.version", level: 7, kind: upgrade, supported: latest, want: "Only quorate.version can be set", after: first},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			records := brokerRecords(2)
			if tt.at > first {
				records = append(records, metadata.FeatureLevelRecord{Level: tt.at})
			}
			r := testRound(image(t, records...))
			r.t.live.support(1, latest)
			if tt.supported > 0 {
				r.t.live.support(2, tt.supported)
			}
			req := kmsg.NewPtrUpdateFeaturesRequest()
			req.Version, req.ValidateOnly = max(tt.version, 2*(1-tt.version)), tt.validate
			u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
			u.Feature, u.MaxVersionLevel, u.UpgradeType = metadata.FeatureName, tt.level, tt.kind
			if tt.feature != "" {
				u.Feature = tt.feature
			}
			req.FeatureUpdates = append(req.FeatureUpdates, u)
			resp := r.cluster.updateFeatures(req)
			message := ""
			if resp.ErrorMessage != nil {
				message = *resp.ErrorMessage
			}
			wantCode, results := protocol.None, 0
			if tt.want != "" {
				wantCode = protocol.InvalidUpdateVersion
			} else if req.Version == 1 {
				results = 1
			}
			if code(resp.ErrorCode) != wantCode || !strings.Contains(message, tt.want) || len(resp.Results) != results {
				t.Errorf("got %v, %q, %d results; want %v, %q, %d", code(resp.ErrorCode), message, len(resp.Results), wantCode, tt.want, results)
			}
			if got := r.delta.FeatureLevel(); got != tt.after {
				t.Errorf("got level %d, want %d", got, tt.after)
			}
		})
	}
}

// A heartbeat reports the supported level. Without the tag, that is the first level.
func TestHeartbeatsReportTheLevel(t *testing.T) {
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	if got := advertisedLevel(req); got != first {
		t.Errorf("without the tag: got level %d, want %d", got, first)
	}
	advertiseLevel(req)
	again := kmsg.NewPtrBrokerHeartbeatRequest()
	req.Version, again.Version = 1, 1
	if err := again.ReadFrom(req.AppendTo(nil)); err != nil {
		t.Fatal(err)
	}
	if got := advertisedLevel(again); got != latest {
		t.Errorf("with the tag: got level %d, want %d", got, latest)
	}
}

func TestUpgradeTrustsTheRegistrationOfASilentBroker(t *testing.T) {
	r := testRound(image(t, metadata.FeatureLevelRecord{Level: latest - 1}, metadata.RegisterBrokerRecord{ID: 2, Epoch: 1, FeatureLevel: latest}))
	if reason := r.cluster.refuseLevel(metadata.FeatureName, latest, upgrade); reason != "" {
		t.Errorf("the upgrade was refused: %s", reason)
	}
}

func TestFeatureMayBeNamedOnlyOnce(t *testing.T) {
	r := testRound(metadata.Empty())
	u := kmsg.UpdateFeaturesRequestFeatureUpdate{Feature: metadata.FeatureName, MaxVersionLevel: latest}
	resp := r.cluster.updateFeatures(&kmsg.UpdateFeaturesRequest{FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{u, u}})
	wantCode(t, "update", code(resp.ErrorCode), protocol.InvalidUpdateVersion)
	wantRecords(t, r)
}
