package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
)

// configOwner returns the resource whose ACLs protect a configuration.
func configOwner(t kmsg.ConfigResourceType, name string) acl.Resource {
	switch t {
	case kmsg.ConfigResourceTypeTopic:
		return topicNamed(name)
	case kmsg.ConfigResourceTypeGroupConfig:
		return groupNamed(name)
	}
	return acl.TheCluster
}

func (c access) describeConfigs(req *kmsg.DescribeConfigsRequest, next func() *kmsg.DescribeConfigsResponse) *kmsg.DescribeConfigsResponse {
	resp, denied := without(&req.Resources, next, func(r kmsg.DescribeConfigsRequestResource) bool {
		return c.denies(acl.DescribeConfigs, configOwner(r.ResourceType, r.ResourceName))
	})
	for _, r := range denied {
		out := kmsg.DescribeConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
		out.ErrorCode, out.ErrorMessage = codeAndMessage(denial(acl.DescribeConfigs, configOwner(r.ResourceType, r.ResourceName).Type))
		resp.Resources = append(resp.Resources, out)
	}
	return resp
}

func (c access) alterConfigs(req *kmsg.AlterConfigsRequest, next func() *kmsg.AlterConfigsResponse) *kmsg.AlterConfigsResponse {
	resp, denied := without(&req.Resources, next, func(r kmsg.AlterConfigsRequestResource) bool {
		return c.denies(acl.AlterConfigs, configOwner(r.ResourceType, r.ResourceName))
	})
	for _, r := range denied {
		out := kmsg.AlterConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
		out.ErrorCode, out.ErrorMessage = codeAndMessage(denial(acl.AlterConfigs, configOwner(r.ResourceType, r.ResourceName).Type))
		resp.Resources = append(resp.Resources, out)
	}
	return resp
}

func (c access) incrementalAlterConfigs(req *kmsg.IncrementalAlterConfigsRequest, next func() *kmsg.IncrementalAlterConfigsResponse) *kmsg.IncrementalAlterConfigsResponse {
	resp, denied := without(&req.Resources, next, func(r kmsg.IncrementalAlterConfigsRequestResource) bool {
		return c.denies(acl.AlterConfigs, configOwner(r.ResourceType, r.ResourceName))
	})
	for _, r := range denied {
		out := kmsg.IncrementalAlterConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
		out.ErrorCode, out.ErrorMessage = codeAndMessage(denial(acl.AlterConfigs, configOwner(r.ResourceType, r.ResourceName).Type))
		resp.Resources = append(resp.Resources, out)
	}
	return resp
}
