package consensus

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/adminclient"
	"github.com/quorate/quorate/cmd/quorate/cli"
)

func newPromote(nodes *adminclient.Nodes) *cobra.Command {
	return &cobra.Command{
		Use:     "promote REPLICA",
		Short:   "Promote a learner that has caught up to a voter",
		Example: `  quorate consensus promote 4`,
		Args:    cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeByID(cmd, nodes, args[0], "promote", "is a voter now")
		},
	}
}
