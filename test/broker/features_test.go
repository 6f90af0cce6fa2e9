package broker_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

// A new cluster is at the newest level, and clients see that with an epoch that never decreases (KIP-584).
// UpdateFeatures answers in the format of the request's version.
func TestFeatures(t *testing.T) {
	b := startBroker(t, nil)
	ctx := within(t, 10*time.Second)
	client := b.client(t)
	epoch := int64(-1)
	for _, name := range []string{"orders", "returns"} { // each creation is a new epoch

		versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, client)
		must.NoError(t, err)
		if !slices.ContainsFunc(versions.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
			return f.Name == "group.version" && f.MaxVersionLevel == 1
		}) {
			t.Errorf("finalized: %+v, want group.version 1", versions.FinalizedFeatures)
		}
		if len(versions.SupportedFeatures) == 0 || versions.SupportedFeatures[0].Name != metadata.FeatureName ||
			versions.SupportedFeatures[0].MinVersion != metadata.LowestServedLevel || versions.SupportedFeatures[0].MaxVersion != metadata.LatestFeatureLevel {
			t.Errorf("supported: %+v", versions.SupportedFeatures)
		}
		if len(versions.FinalizedFeatures) == 0 || versions.FinalizedFeatures[0].Name != metadata.FeatureName ||
			versions.FinalizedFeatures[0].MaxVersionLevel != metadata.LatestFeatureLevel || versions.FinalizedFeaturesEpoch <= epoch {
			t.Errorf("finalized: %+v, epoch %d after %d", versions.FinalizedFeatures, versions.FinalizedFeaturesEpoch, epoch)
		}
		epoch = versions.FinalizedFeaturesEpoch
		req := kmsg.NewPtrCreateTopicsRequest()
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 1, 1
		req.Topics = append(req.Topics, topic)
		_, err = req.RequestWith(ctx, client)
		must.NoError(t, err)
	}
}

func TestUpdateFeaturesIsAnswered(t *testing.T) {
	b := startBroker(t, nil)
	ctx := within(t, 10*time.Second)
	client := b.client(t)
	for _, tt := range []struct {
		name  string
		level int16
		want  error
	}{
		{metadata.FeatureName, metadata.LatestFeatureLevel, nil},
		{metadata.FeatureName, metadata.LatestFeatureLevel + 1, kerr.InvalidUpdateVersion},
		{"group.version", 1, kerr.InvalidUpdateVersion},
	} {
		req := kmsg.NewPtrUpdateFeaturesRequest()
		u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
		u.Feature, u.MaxVersionLevel, u.UpgradeType = tt.name, tt.level, 1
		req.FeatureUpdates = append(req.FeatureUpdates, u)
		resp, err := req.RequestWith(ctx, client)
		must.NoError(t, err)
		message := ""
		if resp.ErrorMessage != nil {
			message = *resp.ErrorMessage
		}
		if got := kerr.ErrorForCode(resp.ErrorCode); !errors.Is(got, tt.want) || (message == "") != (tt.want == nil) {
			t.Errorf("%s to %d: %v, message %q, want %v", tt.name, tt.level, got, message, tt.want)
		}
	}
}
