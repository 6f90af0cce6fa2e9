package api

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// The types of resources that Kafka lists.
var configResourceTypes = []kmsg.ConfigResourceType{
	kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger,
	kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigResourceTypeGroupConfig,
}

// listConfigResources answers ListConfigResources (key 74), v0 and v1: the resources that have a
// configuration. Loggers have none here, and v0 covers only client metrics.
func (a *configAPI) listConfigResources(_ context.Context, _ *Session, req *kmsg.ListConfigResourcesRequest) (*kmsg.ListConfigResourcesResponse, error) {
	resp := kmsg.NewPtrListConfigResourcesResponse()
	if req.Version == 0 {
		req.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeClientMetrics)}
	}
	asked := map[kmsg.ConfigResourceType]bool{}
	for _, t := range configResourceTypes {
		asked[t] = len(req.ResourceTypes) == 0
	}
	for _, t := range req.ResourceTypes {
		if _, known := asked[kmsg.ConfigResourceType(t)]; !known {
			resp.ErrorCode = int16(protocol.UnsupportedVersion)
			return resp, nil
		}
		asked[kmsg.ConfigResourceType(t)] = true
	}
	add := func(kind kmsg.ConfigResourceType, name string) {
		out := kmsg.NewListConfigResourcesResponseConfigResource()
		out.Type, out.Name = int8(kind), name
		resp.ConfigResources = append(resp.ConfigResources, out)
	}
	img := a.images.Current()
	if asked[kmsg.ConfigResourceTypeTopic] {
		for _, t := range sortedTopics(img) {
			add(kmsg.ConfigResourceTypeTopic, t.Name)
		}
	}
	if asked[kmsg.ConfigResourceTypeClientMetrics] {
		for _, name := range img.ConfigNames(metadata.ClientMetricsResource) {
			add(kmsg.ConfigResourceTypeClientMetrics, name)
		}
	}
	if asked[kmsg.ConfigResourceTypeGroupConfig] {
		for _, name := range img.ConfigNames(metadata.GroupResource) {
			add(kmsg.ConfigResourceTypeGroupConfig, name)
		}
	}
	if asked[kmsg.ConfigResourceTypeBroker] {
		for _, b := range aliveBrokers(img) {
			add(kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(b.ID)))
		}
	}
	return resp, nil
}
