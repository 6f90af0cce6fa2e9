package main

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/core/acl"
	"github.com/quorate/quorate/core/auth"
)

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
			warnOfUser(cmd, userName(b.Principal))
			if slices.Contains(policy.SuperUsers, b.Principal) {
				cli.Warnf(cmd, "%s is in super.users, so no rule denies it anything", b.Principal)
			}
		}
		if err := b.CheckResource(); err != nil && !problems[err.Error()] {
			cli.Warnf(cmd, "%v", err)
			problems[err.Error()] = true
		} else if err == nil && !patterns[b.Pattern] && b.Pattern.Name != acl.Wildcard {
			warnOfName(cmd, b.Pattern.Type.String(), b.Pattern.Name)
		}
		principals[b.Principal], patterns[b.Pattern] = true, true
	}
}

// warnOfUser warns if a name is probably not the name of the user that was meant.
func warnOfUser(cmd *cobra.Command, name string) {
	err := acl.CheckUserName(name)
	if err == nil {
		err = auth.Rules(nil).CheckUser(name)
	}
	if err != nil {
		cli.Warnf(cmd, "%v; it is taken as typed", err)
	}
}

// warnOfName warns if a name that clients choose freely looks like a list or a pattern.
func warnOfName(cmd *cobra.Command, what, name string) {
	if strings.ContainsAny(name, ",*") || strings.TrimSpace(name) != name {
		cli.Warnf(cmd, "%s %q is taken as one exact name, including its commas, stars and spaces", what, name)
	}
}
