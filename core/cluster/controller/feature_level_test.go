package controller

import (
	"cmp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

const latest = metadata.LatestFeatureLevel

var mirroredOrders = metadata.MirrorTopicRecord{TopicID: orders, Source: "old"}

func registerAs(r *trial, id int32, features []kmsg.BrokerRegistrationRequestFeature) *kmsg.BrokerRegistrationResponse {
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.BrokerID, req.ClusterID, req.IncarnationID, req.Features = id, "test", metadata.UUID{byte(id), 9}, features
	return r.brokers.registerBroker(req).resp.(*kmsg.BrokerRegistrationResponse)
}

func TestRegistrationNeedsTheLevel(t *testing.T) {
	r := testRound(image(t, metadata.ClusterRecord{ID: "test"}))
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

func TestNewClusterBeginsAtTheLatestLevel(t *testing.T) {
	r := testRound(metadata.Empty(), func(c *Config) { c.Founding = "f-1" })
	r.reconcile()
	wantRecords(t, r, metadata.ClusterRecord{ID: "test"}, metadata.FeatureLevelRecord{Level: latest}, metadata.ClusterRecord{ID: "test", Founding: "f-1"})
}

func TestUpdateFeatures(t *testing.T) {
	const previous = latest - 1
	for _, tt := range []struct {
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
		{name: "upgrade", at: previous, level: latest, kind: upgrade, supported: latest, after: latest},
		{name: "v1 has results", at: previous, level: latest, kind: upgrade, version: 1, supported: latest, after: latest},
		{name: "validate only", at: previous, level: latest, kind: upgrade, supported: latest, validate: true, after: previous},
		{name: "no change", at: latest, level: latest, kind: upgrade, supported: latest, after: latest},
		{name: "downgrade to the current level", at: latest, level: latest, kind: safeDowngrade, supported: latest, after: latest},
		{name: "no change while a broker is down", at: latest, level: latest, kind: upgrade, after: latest},
		{name: "an older broker", at: previous, level: latest, kind: upgrade, supported: previous, want: "Broker 2 does not support version", after: previous},
		{name: "a broker that is down since the migration", at: previous, level: latest, kind: upgrade, want: "or unregister it", after: previous},
		{name: "too high", at: latest, level: latest + 1, kind: upgrade, supported: latest, want: "only supports versions 9-", after: latest},
		{name: "to level 0", at: latest, level: 0, kind: unsafeDowngrade, supported: latest, want: "only supports versions 9-", after: latest},
		{name: "upgrade to a lower level", at: latest, level: previous, kind: upgrade, supported: latest, want: "without setting the upgrade type", after: latest},
		{name: "safe downgrade", at: latest, level: previous, kind: safeDowngrade, supported: latest, want: "might delete metadata", after: latest},
		{name: "unsafe downgrade", at: latest, level: previous, kind: unsafeDowngrade, supported: latest, want: "not supported in this version", after: latest},
		{name: "downgrade to a higher level", at: previous, level: latest, kind: safeDowngrade, supported: latest, want: "Can't downgrade to a newer version", after: previous},
		{name: "no upgrade type", at: previous, level: latest, kind: 0, supported: latest, want: "does not support the given upgrade type", after: previous},
		{name: "Kafka's own feature", at: latest, feature: "metadata.version", level: 7, kind: upgrade, supported: latest, want: "Only quorate.version can be set", after: latest},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := testRound(imageAt(t, tt.at,
				metadata.RegisterBrokerRecord{ID: 1, Epoch: 1, FeatureLevel: latest},
				metadata.RegisterBrokerRecord{ID: 2, Epoch: 2, FeatureLevel: tt.supported}))
			req := kmsg.NewPtrUpdateFeaturesRequest()
			req.Version, req.ValidateOnly = cmp.Or(tt.version, 2), tt.validate
			u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
			u.Feature, u.MaxVersionLevel, u.UpgradeType = cmp.Or(tt.feature, metadata.FeatureName), tt.level, tt.kind
			req.FeatureUpdates = append(req.FeatureUpdates, u)
			resp := r.cluster.updateFeatures(req)
			message := *cmp.Or(resp.ErrorMessage, new(""))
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

func TestFeatureMayBeNamedOnlyOnce(t *testing.T) {
	r := testRound(metadata.Empty())
	u := kmsg.UpdateFeaturesRequestFeatureUpdate{Feature: metadata.FeatureName, MaxVersionLevel: latest}
	resp := r.cluster.updateFeatures(&kmsg.UpdateFeaturesRequest{FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{u, u}})
	wantCode(t, "update", code(resp.ErrorCode), protocol.InvalidUpdateVersion)
	wantRecords(t, r)
}
