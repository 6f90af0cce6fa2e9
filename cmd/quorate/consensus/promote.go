package consensus

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/adminhttp"
	"github.com/quorate/quorate/cmd/internal/cli"
)

func newPromote(nodes *adminhttp.Nodes) *cobra.Command {
	return &cobra.Command{
		Use:   "promote REPLICA",
		Short: "Promote an observer, or a learner that has caught up, to a voter",
		Long: `Promote an observer, or a learner that has caught up, to a voter. An observer must be
running. It starts the cluster's consensus backend without a restart, and votes once it
has the log. quorate consensus status shows the replica ids.`,
		Example: `  quorate consensus promote 4`,
		Args:    cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeByID(cmd, nodes, args[0], "promote", "is a voter now")
		},
	}
}
