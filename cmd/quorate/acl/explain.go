package acl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/login"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
)

// explanation is what `acl explain` shows.
type explanation struct {
	Allowed bool   `json:"allowed"`
	Reason  string `json:"reason"`
	Rule    *rule  `json:"rule,omitempty"`
	// ExceptFrom lists the addresses and subnets with the opposite outcome, within --host.
	ExceptFrom []string `json:"except_from,omitempty"`
}

func newExplain(conn *kafka.Connection) *cobra.Command {
	f := &ruleFlags{}
	cmd := &cobra.Command{
		Use:   "explain",
		Short: "Show whether a user may do something, and which rule decides",
		Long: `Evaluate one operation as a broker does, and show the rule or setting that decides it. The
exit code is 0 for either outcome; scripts read "allowed" from -o json.`,
		Example: `  quorate acl explain --user alice --operation read --topic orders`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.parse(cmd); err != nil {
				return err
			}
			if len(f.users) != 1 || len(f.hosts) > 1 || len(f.operations) != 1 || f.operations[0] == acl.All || len(f.resources) != 1 {
				return cli.Usagef("acl explain needs a single --user, a single --operation, at most one --host and exactly one of %s", resourceFlags)
			}
			if err := checkApplies(f.operations[0], f.resources[0].Type); err != nil {
				return cli.Usagef("%w", err)
			}
			login.WarnOfUser(cmd, login.UserName(f.users[0]))
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				policy, err := readPolicy(ctx, kadm.NewClient(client))
				if err != nil {
					return fmt.Errorf("read the brokers' authorization settings: %w", err)
				}
				rules := &acl.Set{}
				if policy.Enabled {
					if rules, err = readACLs(ctx, client); err != nil {
						return err
					}
				}
				e := f.explain(policy, rules)
				return f.out.Show(cmd.OutOrStdout(), e, func(w io.Writer) error { return f.printExplanation(w, e) })
			})
		},
	}
	f.register(cmd)
	return cmd
}

// readPolicy asks one broker, because these are cluster settings.
func readPolicy(ctx context.Context, adm *kadm.Client) (acl.Policy, error) {
	brokers, err := adm.ListBrokers(ctx)
	if err != nil {
		return acl.Policy{}, clienterror.Explain(err, "")
	}
	if len(brokers) == 0 {
		return acl.Policy{}, errors.New("no broker is running; see quorate cluster health")
	}
	described, err := adm.DescribeBrokerConfigs(ctx, brokers[0].NodeID)
	if err != nil {
		return acl.Policy{}, clienterror.Explain(err, "")
	}
	broker, err := described.On(fmt.Sprint(brokers[0].NodeID), nil)
	if err := cmp.Or(err, broker.Err); err != nil {
		return acl.Policy{}, clienterror.Explain(err, broker.ErrMessage)
	}
	return policyOf(broker.Configs), nil
}

func policyOf(configs []kadm.Config) (p acl.Policy) {
	for _, c := range configs {
		switch c.Key {
		case "authorizer.enable":
			p.Enabled = c.MaybeValue() == "true"
		case "allow.everyone.if.no.acl.found":
			p.AllowIfNoACL = c.MaybeValue() == "true"
		case "super.users":
			p.SuperUsers = settings.SplitUsers(c.MaybeValue())
		}
	}
	return p
}

func (f *ruleFlags) explain(policy acl.Policy, rules *acl.Set) explanation {
	o, r := f.operations[0], f.resources[0]
	from := func(host string) acl.Decision {
		return policy.Decide(rules, acl.Client{Principal: f.principals[0], Host: host}, o, r)
	}
	d := from(cmp.Or(f.hosts...))
	e := explanation{Allowed: d.Allowed}
	switch d.Reason {
	case acl.Disabled:
		e.Reason = "authorizer.enable is false"
	case acl.SuperUser:
		e.Reason = "the user is in super.users"
	case acl.NoACL:
		e.Reason = fmt.Sprintf("no rule covers %s, and allow.everyone.if.no.acl.found is %v", r, policy.AllowIfNoACL)
	case acl.NoRule:
		e.Reason = fmt.Sprintf("none of the rules for %s allows it", r)
	case acl.Rule:
		e.Reason, e.Rule = "the rule: "+d.Binding.String(), new(newRule(d.Binding))
		if by := d.Binding.Operation; by != o && by != acl.All {
			e.Reason += fmt.Sprintf(" (%s implies %s)", by, o)
		}
	}
	for _, b := range rules.Find(acl.AnyBinding()) {
		if (len(f.hosts) == 0 || acl.HostCovers(f.hosts[0], b.Host)) && from(b.Host).Allowed != d.Allowed && !slices.Contains(e.ExceptFrom, b.Host) {
			e.ExceptFrom = append(e.ExceptFrom, b.Host)
		}
	}
	return e
}

func (f *ruleFlags) printExplanation(w io.Writer, e explanation) error {
	outcome := map[bool]string{true: "allowed", false: "denied"}
	because := "because "
	if e.Rule != nil {
		because = "by "
	}
	text := fmt.Sprintf("%s: %s on %s for %s\n%s%s\n", outcome[e.Allowed], f.operations[0], f.resources[0], cli.Printable(f.principals[0]), because, cli.Printable(e.Reason))
	if len(e.ExceptFrom) > 0 {
		text += fmt.Sprintf("but %s from %s; --host shows why\n", outcome[!e.Allowed], strings.Join(e.ExceptFrom, ", "))
	}
	_, err := io.WriteString(w, text)
	return err
}
