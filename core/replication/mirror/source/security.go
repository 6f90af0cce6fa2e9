package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/protocol"
)

// ACLs returns all of the source's ACLs, whether or not they are valid here. Those in inert match no client there, because of
// their hosts, but would here. They keep their hosts as the source spells them.
func (c *Client) ACLs(ctx context.Context) (active, inert []acl.Binding, err error) {
	resp, err := ask[*kmsg.DescribeACLsResponse](ctx, c, AnyBroker, &kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	})
	if err != nil {
		return nil, nil, err
	}
	if protocol.ErrorCode(resp.ErrorCode) == protocol.SecurityDisabled {
		return nil, nil, errors.New("the source has no authorizer, so it has no ACLs to copy; use --acls=false")
	}
	var all []acl.Binding
	for _, r := range resp.Resources {
		pattern := acl.Pattern{Type: acl.ResourceType(r.ResourceType), Kind: acl.PatternType(r.ResourcePatternType), Name: r.ResourceName}
		for _, a := range r.ACLs {
			all = append(all, acl.Binding{
				Pattern: pattern, Principal: a.Principal, Host: a.Host,
				Operation: acl.Operation(a.Operation), Permission: acl.Permission(a.PermissionType),
			})
		}
	}
	if err := ErrorFor(resp.ErrorCode, "Describe", "the cluster"); err != nil {
		return nil, nil, err
	}
	return c.divideByHost(ctx, all)
}

// ErrQuotasHidden is returned by Quotas for a source that has no request to describe them.
var ErrQuotasHidden = errors.New("before version 2.6, Kafka does not reveal them; set them here")

// Quotas returns all of the source's client quotas.
func (c *Client) Quotas(ctx context.Context) ([]kmsg.DescribeClientQuotasResponseEntry, error) {
	resp, err := ask[*kmsg.DescribeClientQuotasResponse](ctx, c, AnyBroker, kmsg.NewPtrDescribeClientQuotasRequest())
	if err != nil && c.lacksAPI(ctx, kmsg.DescribeClientQuotas) {
		return nil, ErrQuotasHidden
	}
	if err != nil {
		return nil, err
	}
	return resp.Entries, ErrorFor(resp.ErrorCode, "DescribeConfigs", "the cluster")
}

// Users returns the names of the users that have a SCRAM password.
func (c *Client) Users(ctx context.Context) (names []string, err error) {
	// An empty list asks for all users. So does null, but then Kafka 4.4 sends no response if it denies the request.
	all := &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{}}
	resp, err := ask[*kmsg.DescribeUserSCRAMCredentialsResponse](ctx, c, AnyBroker, all)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Results {
		names = append(names, r.User)
	}
	return names, ErrorFor(resp.ErrorCode, "Describe", "the cluster")
}

// AllowEveryone is the setting that opens the resources without an ACL to all users.
const AllowEveryone = "allow.everyone.if.no.acl.found"

// AllowsEveryone returns a broker's value of AllowEveryone. It returns "" if the value is set but hidden, as in Kafka.
func (c *Client) AllowsEveryone(ctx context.Context, broker int32) (string, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(broker), ConfigNames: []string{AllowEveryone}}}
	resp, err := ask[*kmsg.DescribeConfigsResponse](ctx, c, broker, req)
	if err != nil || len(resp.Resources) != 1 {
		return "", cmp.Or(err, errNoAnswer)
	}
	for _, setting := range resp.Resources[0].Configs {
		if setting.Name == AllowEveryone {
			return *cmp.Or(setting.Value, new("")), nil
		}
	}
	return "false", ErrorFor(resp.Resources[0].ErrorCode, "DescribeConfigs", "the cluster")
}
