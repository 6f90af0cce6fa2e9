package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/group"
)

// groupFeatures are Kafka's feature levels for groups, with the level of Quorate that has their version 1.
var groupFeatures = []struct {
	name  string
	level int16
}{{"group.version", metadata.ConsumerGroupsLevel}, {"share.version", metadata.ShareGroupsLevel}}

// addGroupVersions tells clients and tools whether the cluster serves consumer groups (KIP-848) and share groups. The
// versions cannot be set separately.
func addGroupVersions(resp *kmsg.ApiVersionsResponse, img *metadata.Image) {
	for _, f := range groupFeatures {
		resp.SupportedFeatures = append(resp.SupportedFeatures, kmsg.ApiVersionsResponseSupportedFeature{Name: f.name, MaxVersion: 1})
		if img.ClusterID != "" && img.FeatureLevel >= f.level {
			resp.FinalizedFeatures = append(resp.FinalizedFeatures, kmsg.ApiVersionsResponseFinalizedFeature{Name: f.name, MinVersionLevel: 1, MaxVersionLevel: 1})
		}
	}
}

// consumerGroupHeartbeat answers ConsumerGroupHeartbeat (key 68), v0 to v1.
func (a *groupAPI) consumerGroupHeartbeat(ctx context.Context, s *Session, req *kmsg.ConsumerGroupHeartbeatRequest) (*kmsg.ConsumerGroupHeartbeatResponse, error) {
	return a.groups.ConsumerGroupHeartbeat(ctx, req, group.ClientInfo{ID: s.ClientID, Host: s.Host, Principal: s.Principal}), nil
}
