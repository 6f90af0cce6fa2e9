package login

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/auth"
)

// UserName strips the optional "User:" prefix that ACLs use.
func UserName(arg string) string { return strings.TrimPrefix(arg, acl.UserPrefix) }

// WarnOfUser warns if a name is probably not the name of the user that was meant.
func WarnOfUser(cmd *cobra.Command, name string) {
	err := acl.CheckUserName(name)
	if err == nil {
		err = auth.Rules(nil).CheckUser(name)
	}
	if err != nil {
		cli.Warnf(cmd, "%v; it is taken as typed", err)
	}
}
