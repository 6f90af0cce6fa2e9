package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/core/acl"
)

func newACL() *cobra.Command {
	conn := &connection{}
	cmd := &cobra.Command{
		Use:   "acl",
		Short: "Allow or deny users access to topics, groups and the cluster",
		Long: `Manage access control lists. With authorizer.enable set on the nodes, a client may do what
a rule allows and no rule denies. Super users may do everything.`,
	}
	conn.register(cmd)
	return cli.Parent(cmd, newACLAdd(conn), newACLList(conn), newACLRemove(conn), newACLExplain(conn))
}

func newACLAdd(conn *connection) *cobra.Command {
	f, deny := &aclFlags{}, false
	cmd := &cobra.Command{
		Use:   "add",
		Short: "Add rules that allow or deny operations",
		Long: `Add a rule for each user, host, operation and resource; repeat a flag to name several. '*'
stands for every user or every name. Without --host the rules apply to all addresses.`,
		Example: `  quorate acl add --user alice --operation read --topic orders --group billing
  quorate acl add --user shop --operation write,create --topic shop. --prefix
  quorate acl add --deny --user '*' --host 192.0.2.7 --operation all --topic '*'`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.parse(cmd); err != nil {
				return err
			}
			p := acl.Allow
			if deny {
				p = acl.Deny
			}
			bindings, err := f.bindings(p)
			if err != nil {
				return err
			}
			return conn.withClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				added, err := createACLs(ctx, client, bindings)
				if err != nil {
					err = fmt.Errorf("add ACLs: %w", err)
				}
				if len(added) == 0 {
					return err
				}
				warnOfRules(ctx, cmd, client, added)
				return errors.Join(printACLs(cmd.OutOrStdout(), &f.out, added), err)
			})
		},
	}
	f.registerWithPrefix(cmd)
	cmd.Flags().BoolVar(&deny, "deny", false, "deny the operations, even if other rules allow them")
	return cmd
}

func newACLList(conn *connection) *cobra.Command {
	f := &aclFlags{}
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List rules",
		Long: `List all rules, or those that match the flags. A resource's name also selects the prefixes
and wildcards that cover it.`,
		Example: `  quorate acl list
  quorate acl list --topic orders`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.parse(cmd); err != nil {
				return err
			}
			return conn.withClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				all, err := readACLs(ctx, client)
				if err != nil {
					return err
				}
				return printACLs(cmd.OutOrStdout(), &f.out, f.selected(all, true))
			})
		},
	}
	f.registerWithPrefix(cmd)
	return cmd
}

// aclRemoval holds the flags of `acl remove`.
type aclRemoval struct {
	aclFlags
	permission string
	dryRun     bool
}

func newACLRemove(conn *connection) *cobra.Command {
	f := &aclRemoval{}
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
			return conn.withClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error { return f.run(ctx, cmd.OutOrStdout(), client) })
		},
	}
	f.registerWithPrefix(cmd)
	cmd.Flags().StringVar(&f.permission, "permission", "any", "`kind` of rules to remove: allow, deny or any")
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "only list what would be removed")
	return cli.Keywords(cmd, "permission")
}

func (f *aclRemoval) run(ctx context.Context, w io.Writer, client *kgo.Client) error {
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

// aclRow is a rule as the acl commands show it.
type aclRow struct {
	Permission string `json:"permission"`
	Principal  string `json:"principal"`
	Host       string `json:"host"`
	Operation  string `json:"operation"`
	Resource   string `json:"resource"`
	Pattern    string `json:"pattern"`
	Name       string `json:"name"`
}

func newACLRow(b acl.Binding) aclRow {
	return aclRow{b.Permission.String(), b.Principal, b.Host, b.Operation.String(), b.Pattern.Type.String(), b.Pattern.Kind.String(), b.Pattern.Name}
}

func printACLs(w io.Writer, out *output, bindings []acl.Binding) error {
	list, rows := []aclRow{}, [][]any{}
	for _, b := range bindings {
		r := newACLRow(b)
		list, rows = append(list, r), append(rows, []any{r.Permission, r.Principal, r.Host, r.Operation, r.Resource, r.Pattern, r.Name})
	}
	return out.print(w, list, []string{"permission", "principal", "host", "operation", "resource", "pattern", "name"}, rows)
}
