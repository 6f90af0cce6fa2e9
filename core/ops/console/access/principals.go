package access

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// superUsers returns the principals in this node's super.users, if the person may read its settings.
func superUsers(ctx context.Context, r *frame.Request) (principals []string) {
	if !r.May(acl.DescribeConfigs, acl.TheCluster) {
		return nil
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(r.Node())), ConfigNames: []string{"super.users"},
	}}
	resp, err := req.RequestWith(ctx, r.Local())
	if err != nil {
		r.Missing("Super users", err)
		return nil
	}
	if len(resp.Resources) == 0 || len(resp.Resources[0].Configs) == 0 || resp.Resources[0].Configs[0].Value == nil {
		return nil
	}
	for principal := range strings.SplitSeq(*resp.Resources[0].Configs[0].Value, ";") {
		if principal = strings.TrimSpace(principal); principal != "" {
			principals = append(principals, principal)
		}
	}
	return principals
}

// remarkOn returns a further sentence for a notice if a rule for a principal may not do what was meant, or "".
func remarkOn(ctx context.Context, r *frame.Request, principal string) string {
	if slices.Contains(superUsers(ctx, r), principal) {
		return fmt.Sprintf(" %s is a super user, so no rule applies to it.", principal)
	}
	return remarkOnUser(ctx, r, strings.TrimPrefix(principal, acl.UserPrefix))
}

// remarkOnUser is like remarkOn, for a name that may be misspelt.
func remarkOnUser(ctx context.Context, r *frame.Request, name string) string {
	if name == "" || name == acl.Wildcard || name == "ANONYMOUS" || !r.May(acl.Describe, acl.TheCluster) {
		return ""
	}
	switch has, err := credentialsOf(ctx, r, name); {
	case err != nil:
		return fmt.Sprintf(" The name was not checked: %v.", err)
	case len(has) == 0:
		return fmt.Sprintf(" There is no user %q with a password: check the spelling, unless it logs in with a certificate or a token.", name)
	}
	return ""
}

// grantsOf returns the ACLs that allow a user something by name. There are none while ACLs are turned off.
func grantsOf(ctx context.Context, broker kmsg.Requestor, user string) ([]acl.Binding, error) {
	if user == acl.Wildcard { // those are everyone's
		return nil, nil
	}
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType, req.Principal = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAllow, new(acl.UserPrefix+user)
	resp, err := req.RequestWith(ctx, broker)
	if err == nil && resp.ErrorCode != kerr.SecurityDisabled.Code {
		err = clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, clienterror.Of("list the ACLs of "+user, err)
	}
	return bindingsOf(resp), nil
}

func bindingsOf(resp *kmsg.DescribeACLsResponse) (all []acl.Binding) {
	for _, r := range resp.Resources {
		pattern := acl.Pattern{Type: acl.ResourceType(r.ResourceType), Kind: acl.PatternType(r.ResourcePatternType), Name: r.ResourceName}
		for _, a := range r.ACLs {
			all = append(all, acl.Binding{Pattern: pattern, Principal: a.Principal, Host: a.Host, Operation: acl.Operation(a.Operation), Permission: acl.Permission(a.PermissionType)})
		}
	}
	return all
}
