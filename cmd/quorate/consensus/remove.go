package consensus

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/adminclient"
	"github.com/quorate/quorate/cmd/quorate/cli"
)

func newRemove(nodes *adminclient.Nodes) *cobra.Command {
	return &cobra.Command{
		Use:     "remove REPLICA",
		Short:   "Permanently remove a replica of the metadata log",
		Example: `  quorate consensus remove 3`,
		Args:    cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeByID(cmd, nodes, args[0], "remove", "removed")
		},
	}
}
