package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/protocol"
)

// errNoAuthorizer has Kafka's error code and message prefix, which tools such as MirrorMaker recognize.
var errNoAuthorizer = protocol.Errorf(protocol.SecurityDisabled, "No Authorizer is configured on the broker: set authorizer.enable in all config files")

// describeACLs answers DescribeAcls (key 29), v1 to v3.
func (a *securityAPI) describeACLs(_ context.Context, _ *Session, req *kmsg.DescribeACLsRequest) (*kmsg.DescribeACLsResponse, error) {
	resp := kmsg.NewPtrDescribeACLsResponse()
	if !a.auth.policy().Enabled {
		resp.ErrorCode, resp.ErrorMessage = codeAndMessage(errNoAuthorizer)
		return resp, nil
	}
	filter := acl.Filter{
		Type: acl.ResourceType(req.ResourceType), Kind: acl.PatternType(req.ResourcePatternType), Name: req.ResourceName,
		Principal: req.Principal, Host: req.Host, Operation: acl.Operation(req.Operation), Permission: acl.Permission(req.PermissionType),
	}
	if err := filter.Check(); err != nil {
		resp.ErrorCode, resp.ErrorMessage = int16(protocol.InvalidRequest), new(err.Error())
	} else {
		resp.Resources = byPattern(a.images.Current().ACLs().Find(filter))
	}
	return resp, nil
}

func byPattern(sorted []acl.Binding) (resources []kmsg.DescribeACLsResponseResource) {
	for i, b := range sorted {
		if p := b.Pattern; i == 0 || p != sorted[i-1].Pattern {
			resources = append(resources, kmsg.DescribeACLsResponseResource{
				ResourceType: kmsg.ACLResourceType(p.Type), ResourcePatternType: kmsg.ACLResourcePatternType(p.Kind), ResourceName: p.Name,
			})
		}
		last := &resources[len(resources)-1]
		last.ACLs = append(last.ACLs, kmsg.DescribeACLsResponseResourceACL{
			Principal: b.Principal, Host: b.Host, Operation: kmsg.ACLOperation(b.Operation), PermissionType: kmsg.ACLPermissionType(b.Permission),
		})
	}
	return resources
}
