// Package acl implements `quorate acl`.
package acl

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
)

// NewCommand returns `quorate acl`.
func NewCommand() *cobra.Command {
	conn := &kafka.Connection{}
	cmd := &cobra.Command{
		Use:   "acl",
		Short: "Allow or deny users access to topics, groups and the cluster",
		Long: `Manage access control lists. With authorizer.enable set on the nodes, a client may do what
a rule allows and no rule denies. Super users may do everything.`,
	}
	conn.Register(cmd)
	return cli.Parent(cmd, newAdd(conn), newList(conn), newRemove(conn), newExplain(conn))
}

// rule is a rule as the acl commands show it.
type rule struct {
	Permission string `json:"permission"`
	Principal  string `json:"principal"`
	Host       string `json:"host"`
	Operation  string `json:"operation"`
	Resource   string `json:"resource"`
	Pattern    string `json:"pattern"`
	Name       string `json:"name"`
}

func newRule(b acl.Binding) rule {
	return rule{b.Permission.String(), b.Principal, b.Host, b.Operation.String(), b.Pattern.Type.String(), b.Pattern.Kind.String(), b.Pattern.Name}
}

func printACLs(w io.Writer, out *output.Flag, bindings []acl.Binding) error {
	list, rows := []rule{}, [][]any{}
	for _, b := range bindings {
		r := newRule(b)
		list, rows = append(list, r), append(rows, []any{r.Permission, r.Principal, r.Host, r.Operation, r.Resource, r.Pattern, r.Name})
	}
	return out.Print(w, list, []string{"permission", "principal", "host", "operation", "resource", "pattern", "name"}, rows)
}

func readACLs(ctx context.Context, client *kgo.Client) (*acl.Set, error) {
	req := &kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
	resp, err := req.RequestWith(ctx, kafka.FreshestBroker(ctx, client))
	if err != nil {
		return nil, fmt.Errorf("list ACLs: %w", clienterror.Explain(err, ""))
	}
	if err := clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage); err != nil {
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
