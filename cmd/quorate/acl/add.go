package acl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/login"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
)

func newAdd(conn *kafka.Connection) *cobra.Command {
	f, deny := &ruleFlags{}, false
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
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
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

// bindings returns one rule for each resource, operation, user and host.
func (f *ruleFlags) bindings(p acl.Permission) ([]acl.Binding, error) {
	if len(f.users) == 0 || len(f.operations) == 0 || len(f.resources) == 0 {
		return nil, cli.Usagef("acl add needs --user, --operation and one of %s", resourceFlags)
	}
	hosts := f.hosts
	if len(hosts) == 0 {
		hosts = []string{acl.Wildcard}
	}
	var all []acl.Binding
	for _, r := range f.resources {
		if strings.HasSuffix(r.Name, acl.Wildcard) && (r.Name != acl.Wildcard || f.prefix) {
			return nil, cli.Usagef("%s: * is a wildcard only on its own; for a prefix, leave it out and use --prefix", r)
		}
		for _, o := range f.operations {
			if err := checkApplies(o, r.Type); err != nil {
				return nil, cli.Usagef("%w", err)
			}
			for _, principal := range f.principals {
				for _, host := range hosts {
					all = append(all, acl.Binding{Pattern: f.pattern(r), Principal: principal, Host: host, Operation: o, Permission: p})
				}
			}
		}
	}
	for _, b := range all {
		err := b.Check()
		if err == nil && p == acl.Deny { // the broker would refuse this rule, but add the others
			err = b.CheckResource()
		}
		if err != nil {
			return nil, cli.Usagef("%w", err)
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
		return nil, clienterror.Explain(err, "")
	}
	if len(resp.Results) != len(bindings) {
		return nil, fmt.Errorf("the broker returned %d results for %d rules", len(resp.Results), len(bindings))
	}
	for i, r := range resp.Results {
		if r.ErrorCode == 0 {
			added = append(added, bindings[i])
		}
		err = cmp.Or(err, clienterror.ExplainCode(r.ErrorCode, r.ErrorMessage))
	}
	return added, err
}

// warnOfRules warns about stored rules that are unlikely to do what was meant. They are not refused, because a client
// could have such a name.
func warnOfRules(ctx context.Context, cmd *cobra.Command, client *kgo.Client, rules []acl.Binding) {
	var policy acl.Policy
	if rules[0].Permission == acl.Deny {
		policy, _ = readPolicy(ctx, kadm.NewClient(client)) // adding rules does not imply the permission to read it
	}
	principals, patterns, problems := map[string]bool{acl.Everyone: true}, map[acl.Pattern]bool{}, map[string]bool{}
	for _, b := range rules {
		if !principals[b.Principal] {
			login.WarnOfUser(cmd, login.UserName(b.Principal))
			if slices.Contains(policy.SuperUsers, b.Principal) {
				cli.Warnf(cmd, "%s is in super.users, so no rule denies it anything", b.Principal)
			}
		}
		if err := b.CheckResource(); err != nil && !problems[err.Error()] {
			cli.Warnf(cmd, "%v", err)
			problems[err.Error()] = true
		} else if err == nil && !patterns[b.Pattern] && b.Pattern.Name != acl.Wildcard {
			cli.WarnOfName(cmd, b.Pattern.Type.String(), b.Pattern.Name)
		}
		principals[b.Principal], patterns[b.Pattern] = true, true
	}
}
