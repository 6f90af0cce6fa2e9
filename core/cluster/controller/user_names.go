package controller

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

// userNames judges whether a client could have a name that a deny rule or a quota refers to.
type userNames struct {
	delta        *metadata.Delta
	certificates auth.Rules
}

func (d *securityDecider) userNames() userNames {
	text, _ := d.draft.brokerConfig().Value(settings.MappingRules)
	rules, _ := auth.ParseRules(text) // checked when it was set
	return userNames{delta: d.draft.delta, certificates: rules}
}

// exists reports whether the user has a password.
func (u userNames) exists(name string) bool {
	return slices.ContainsFunc(metadata.ScramMechanisms[:], func(m metadata.ScramMechanism) bool {
		_, ok := u.delta.ScramCredential(name, m)
		return ok
	})
}

// check returns an error for a name that looks mistyped. Tokens and mapping rules can produce any
// name, so creating a user with that name overrides the check.
func (u userNames) check(name string) error {
	if u.exists(name) {
		return nil
	}
	if err := cmp.Or(acl.CheckUserName(name), u.certificates.CheckUser(name)); err != nil {
		return fmt.Errorf("%w; if the name is right, create a user with it first", err)
	}
	return nil
}
