package controller

import (
	"encoding/binary"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// clusterDecider records the cluster's identity and raises its feature level.
type clusterDecider struct {
	draft *draft
	live  *liveness
	log   *slog.Logger

	// See the fields of Config with these names.
	clusterID      string
	founding       string
	founders       []int32
	foundersAgreed bool
}

// levelTag is the tagged field of a heartbeat that holds the highest feature level
// that the broker supports, as two big-endian bytes. The metadata has no room for it
// at the first level. Brokers that support only that level do not send it.
const levelTag = 10003

// supportedLevel is the highest feature level that a broker supports, or 0 if unknown.
func (d *clusterDecider) supportedLevel(b *metadata.Broker) int16 {
	if reported := d.live.level(b.ID); reported > 0 {
		return reported
	}
	return b.FeatureLevel
}

// raiseFirstLevel gives a new cluster the highest level that all its nodes support. A cluster
// counts as new if every founder has registered exactly once: an upgrade restarts them.
func (d *clusterDecider) raiseFirstLevel() {
	if d.draft.delta.FeatureLevel() > metadata.FirstFeatureLevel {
		return
	}
	for _, id := range d.founders {
		if _, ok := d.draft.delta.Broker(id); !ok {
			return
		}
	}
	level, brokers := metadata.LatestFeatureLevel, int64(0)
	for b := range d.draft.delta.Brokers() {
		level = min(level, d.supportedLevel(b))
		brokers++
	}
	first := metadata.Empty().NextBrokerEpoch
	if brokers > 0 && level > metadata.FirstFeatureLevel && d.draft.delta.NextBrokerEpoch() == first+brokers {
		d.log.Info("feature level of the new cluster", "level", level)
		d.draft.must(metadata.FeatureLevelRecord{Level: level})
	}
}

// Kafka's upgrade types of UpdateFeatures.
const (
	upgrade         int8 = 1
	safeDowngrade   int8 = 2
	unsafeDowngrade int8 = 3
)

// updateFeatures answers UpdateFeatures (key 57, KIP-584): either all updates are applied or none are.
func (d *clusterDecider) updateFeatures(req *kmsg.UpdateFeaturesRequest) *kmsg.UpdateFeaturesResponse {
	resp := kmsg.NewPtrUpdateFeaturesResponse()
	var raise []metadata.Record
	for n, u := range req.FeatureUpdates {
		kind := u.UpgradeType
		if req.Version == 0 {
			kind = upgrade
			if u.AllowDowngrade {
				kind = safeDowngrade
			}
		}
		reason := d.refuseLevel(u.Feature, u.MaxVersionLevel, kind)
		if reason == "" && n > 0 {
			reason = "It is listed twice." // there is only one feature
		}
		if reason != "" {
			resp.ErrorCode, resp.ErrorMessage = result(protocol.Errorf(protocol.InvalidUpdateVersion,
				"The update failed for all features since the following feature had an error: Invalid update version %d for feature %s. %s", u.MaxVersionLevel, u.Feature, reason))
			return resp
		}
		if u.MaxVersionLevel > d.draft.delta.FeatureLevel() {
			raise = append(raise, metadata.FeatureLevelRecord{Level: u.MaxVersionLevel})
		}
	}
	if !req.ValidateOnly && len(raise) > 0 {
		before := d.draft.delta.FeatureLevel()
		if err := d.draft.stage(raise...); err != nil {
			resp.ErrorCode, resp.ErrorMessage = result(err)
			return resp
		}
		d.log.Info("feature level raised", "from", before, "to", d.draft.delta.FeatureLevel())
	}
	if req.Version <= 1 {
		for _, u := range req.FeatureUpdates {
			out := kmsg.NewUpdateFeaturesResponseResult()
			out.Feature = u.Feature
			resp.Results = append(resp.Results, out)
		}
	}
	return resp
}

// refuseLevel returns why the feature level cannot change as requested, or "". It uses Kafka's
// wording where possible.
func (d *clusterDecider) refuseLevel(feature string, level int16, kind int8) string {
	current := d.draft.delta.FeatureLevel()
	switch {
	case kind < upgrade || kind > unsafeDowngrade:
		return "The controller does not support the given upgrade type."
	case feature != metadata.FeatureName:
		return fmt.Sprintf("Only %s can be set; the cluster's other features follow it.", metadata.FeatureName)
	case level < metadata.FirstFeatureLevel || level > metadata.LatestFeatureLevel:
		return fmt.Sprintf("The controller, broker %d, only supports versions %d-%d.", d.draft.self, metadata.FirstFeatureLevel, metadata.LatestFeatureLevel)
	case level < current && kind == upgrade:
		return "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade."
	case level < current && kind == safeDowngrade:
		return fmt.Sprintf("Refusing to perform the requested downgrade because it might delete metadata information: the metadata log has records that need version %d.", current)
	case level < current:
		return "Unsafe metadata downgrade is not supported in this version."
	case level > current && kind != upgrade:
		return "Can't downgrade to a newer version."
	}
	for b := range d.draft.delta.Brokers() {
		switch supported := d.supportedLevel(b); {
		case supported == 0 && level > current:
			return fmt.Sprintf("The versions that broker %d supports are not known yet: start it, or unregister it if it is permanently gone.", b.ID)
		case supported > 0 && supported < level:
			return fmt.Sprintf("Broker %d only supports versions up to %d: upgrade it first.", b.ID, supported)
		}
	}
	return ""
}

// features lists the features that this version advertises when it registers.
func features() []kmsg.BrokerRegistrationRequestFeature {
	f := kmsg.NewBrokerRegistrationRequestFeature()
	f.Name, f.MinSupportedVersion, f.MaxSupportedVersion = metadata.FeatureName, metadata.FirstFeatureLevel, metadata.LatestFeatureLevel
	return []kmsg.BrokerRegistrationRequestFeature{f}
}

// registeredLevels is the range of feature levels that a broker registers with.
func registeredLevels(req *kmsg.BrokerRegistrationRequest) (lowest, highest int16) {
	for _, f := range req.Features {
		if f.Name == metadata.FeatureName {
			return f.MinSupportedVersion, max(f.MaxSupportedVersion, metadata.FirstFeatureLevel)
		}
	}
	return metadata.FirstFeatureLevel, metadata.FirstFeatureLevel
}

// refuseOldBroker refuses a broker that would not understand the metadata log.
func refuseOldBroker(d *metadata.Delta, req *kmsg.BrokerRegistrationRequest) error {
	lowest, highest := registeredLevels(req)
	switch level := d.FeatureLevel(); {
	case highest < level:
		return protocol.Errorf(protocol.UnsupportedVersion, "the cluster is at feature level %d, and broker %d supports at most %d: start it with a newer version of quorate", level, req.BrokerID, highest)
	case lowest > level:
		return protocol.Errorf(protocol.UnsupportedVersion, "the cluster is at feature level %d, and broker %d supports only %d and above: start it with the version that the others run, and run 'quorate cluster upgrade' first", level, req.BrokerID, lowest)
	}
	return nil
}

// advertiseLevel adds this version's highest feature level to a heartbeat.
func advertiseLevel(req *kmsg.BrokerHeartbeatRequest) {
	req.UnknownTags.Set(levelTag, binary.BigEndian.AppendUint16(nil, uint16(metadata.LatestFeatureLevel)))
}

// advertisedLevel returns the feature level that a heartbeat advertises.
func advertisedLevel(req *kmsg.BrokerHeartbeatRequest) int16 {
	level := metadata.FirstFeatureLevel
	req.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == levelTag && len(value) == 2 {
			level = max(level, int16(binary.BigEndian.Uint16(value)))
		}
	})
	return level
}
