package acl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
)

// removal holds the flags of `acl remove`.
type removal struct {
	ruleFlags
	permission string
	dryRun     bool
}

func newRemove(conn *kafka.Connection) *cobra.Command {
	f := &removal{}
	cmd := &cobra.Command{
		Use:   "remove",
		Short: "Remove rules",
		Long: `Remove the rules that match every flag, and list them. A repeated flag matches any of its
values. Names must match exactly: --topic orders leaves prefixes and wildcards alone. It is
an error if no rule matches.`,
		Example: `  quorate acl remove --user alice --topic orders
  quorate acl remove --user alice --dry-run`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cmp.Or(f.parse(cmd), cli.OneOf("permission", f.permission, "allow", "deny", "any")); err != nil {
				return err
			}
			if len(f.users) == 0 && len(f.resources) == 0 {
				return cli.Usagef("acl remove needs --user or one of %s", resourceFlags)
			}
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error { return f.run(ctx, cmd.OutOrStdout(), client) })
		},
	}
	f.registerWithPrefix(cmd)
	cmd.Flags().StringVar(&f.permission, "permission", "any", "`kind` of rules to remove: allow, deny or any")
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "only list what would be removed")
	return cli.Keywords(cmd, "permission")
}

func (f *removal) run(ctx context.Context, w io.Writer, client *kgo.Client) error {
	all, err := readACLs(ctx, client)
	if err != nil {
		return err
	}
	found := slices.DeleteFunc(f.selected(all, false), func(b acl.Binding) bool {
		return f.permission != "any" && f.permission != b.Permission.String()
	})
	if len(found) == 0 {
		return errors.New("no ACL matches; see quorate acl list")
	}
	if !f.dryRun {
		if err := deleteACLs(ctx, client, found); err != nil {
			return fmt.Errorf("remove ACLs: %w", err)
		}
	}
	return printACLs(w, &f.out, found)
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
			return clienterror.Explain(err, "")
		}
		for _, r := range resp.Results {
			if err := clienterror.ExplainCode(r.ErrorCode, r.ErrorMessage); err != nil {
				return err
			}
		}
	}
	return nil
}
