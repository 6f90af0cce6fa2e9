package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/group"
	"github.com/quorate/quorate/core/metadata"
)

// Kafka's feature level for groups: starting with groupVersion, the coordinator can assign partitions.
const (
	groupFeature       = "group.version"
	groupVersion int16 = 1
)

// addGroupVersion tells clients and tools whether the cluster serves KIP-848 consumer groups. The
// version is derived from Quorate's feature level and cannot be set separately.
func addGroupVersion(resp *kmsg.ApiVersionsResponse, img *metadata.Image) {
	supported := kmsg.NewApiVersionsResponseSupportedFeature()
	supported.Name, supported.MaxVersion = groupFeature, groupVersion
	resp.SupportedFeatures = append(resp.SupportedFeatures, supported)
	if img.ClusterID == "" || img.FeatureLevel < metadata.ConsumerGroupsLevel {
		return
	}
	finalized := kmsg.NewApiVersionsResponseFinalizedFeature()
	finalized.Name, finalized.MinVersionLevel, finalized.MaxVersionLevel = groupFeature, groupVersion, groupVersion
	resp.FinalizedFeatures = append(resp.FinalizedFeatures, finalized)
}

// consumerGroupHeartbeat answers ConsumerGroupHeartbeat (key 68), v0 to v1.
func (a *API) consumerGroupHeartbeat(ctx context.Context, s *Session, req *kmsg.ConsumerGroupHeartbeatRequest) (*kmsg.ConsumerGroupHeartbeatResponse, error) {
	return a.groups.ConsumerGroupHeartbeat(ctx, req, group.ClientInfo{ID: s.ClientID, Host: s.Host, Principal: s.Principal}), nil
}
