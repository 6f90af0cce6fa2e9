package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/acl"
)

// freshestBroker returns the controller's broker, which has applied every acknowledged change. If
// there is none, any broker answers.
func freshestBroker(ctx context.Context, client *kgo.Client) kmsg.Requestor {
	if cluster, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(ctx, client); err == nil && cluster.ControllerID >= 0 {
		return client.Broker(int(cluster.ControllerID))
	}
	return client
}

func readACLs(ctx context.Context, client *kgo.Client) (*acl.Set, error) {
	req := &kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
	resp, err := req.RequestWith(ctx, freshestBroker(ctx, client))
	if err != nil {
		return nil, fmt.Errorf("list ACLs: %w", explain(err, ""))
	}
	if err := explainCode(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, fmt.Errorf("list ACLs: %w", err)
	}
	all := &acl.Set{}
	for _, r := range resp.Resources {
		pattern := acl.Pattern{Type: acl.ResourceType(r.ResourceType), Kind: acl.PatternType(r.ResourcePatternType), Name: r.ResourceName}
		for _, a := range r.ACLs {
			b := acl.Binding{Pattern: pattern, Principal: a.Principal, Host: a.Host, Operation: acl.Operation(a.Operation), Permission: acl.Permission(a.PermissionType)}
			if err := b.CheckTypes(); err != nil {
				return nil, fmt.Errorf("list ACLs: %w", err)
			}
			all.Add(b)
		}
	}
	return all, nil
}

// createACLs returns the rules that were added, and an error if that is not all of them.
func createACLs(ctx context.Context, client *kgo.Client, bindings []acl.Binding) (added []acl.Binding, err error) {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, b := range bindings {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceType(b.Pattern.Type), ResourcePatternType: kmsg.ACLResourcePatternType(b.Pattern.Kind), ResourceName: b.Pattern.Name,
			Principal: b.Principal, Host: b.Host, Operation: kmsg.ACLOperation(b.Operation), PermissionType: kmsg.ACLPermissionType(b.Permission),
		})
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, explain(err, "")
	}
	if len(resp.Results) != len(bindings) {
		return nil, fmt.Errorf("the broker returned %d results for %d rules", len(resp.Results), len(bindings))
	}
	for i, r := range resp.Results {
		if r.ErrorCode == 0 {
			added = append(added, bindings[i])
		}
		err = cmp.Or(err, explainCode(r.ErrorCode, r.ErrorMessage))
	}
	return added, err
}

// filtersPerRequest is the number of filters that a controller accepts regardless of the ACL count.
const filtersPerRequest = 200

// deleteACLs removes allow rules first, so that an interruption never widens access.
func deleteACLs(ctx context.Context, client *kgo.Client, bindings []acl.Binding) error {
	ordered := slices.SortedFunc(slices.Values(bindings), func(a, b acl.Binding) int { return cmp.Compare(b.Permission, a.Permission) })
	for chunk := range slices.Chunk(ordered, filtersPerRequest) {
		req := kmsg.NewPtrDeleteACLsRequest()
		for _, b := range chunk {
			req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
				ResourceType: kmsg.ACLResourceType(b.Pattern.Type), ResourcePatternType: kmsg.ACLResourcePatternType(b.Pattern.Kind), ResourceName: &b.Pattern.Name,
				Principal: &b.Principal, Host: &b.Host, Operation: kmsg.ACLOperation(b.Operation), PermissionType: kmsg.ACLPermissionType(b.Permission),
			})
		}
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return explain(err, "")
		}
		for _, r := range resp.Results {
			if err := explainCode(r.ErrorCode, r.ErrorMessage); err != nil {
				return err
			}
		}
	}
	return nil
}
