package login

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/cluster/acl"
)

// RollbackFlags are the flags with which a restore brings back access that has been removed.
type RollbackFlags struct{ given acl.Rollback }

// Register adds the flags to a command.
func (f *RollbackFlags) Register(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.given.Users, "restore-user", nil, "`name` of a user to restore with its ACLs, although they have been removed from this cluster; may be repeated")
	cmd.Flags().BoolVar(&f.given.All, "accept-old-access", false, "restore all users and ACLs, even those that have been removed from this cluster")
}

// Read returns what the flags ask for. They are refused unless the command was given the flag that they need.
func (f *RollbackFlags) Read(needed string, given bool) (acl.Rollback, error) {
	if !given && !f.given.IsZero() {
		return acl.Rollback{}, cli.Usagef("--restore-user and --accept-old-access need --%s", needed)
	}
	r := acl.Rollback{All: f.given.All}
	for _, name := range f.given.Users {
		r.Users = append(r.Users, UserName(name))
	}
	slices.Sort(r.Users) // the nodes of a restore compare their options
	r.Users = slices.Compact(r.Users)
	return r, nil
}
