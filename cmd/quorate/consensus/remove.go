package consensus

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/adminhttp"
	"github.com/quorate/quorate/cmd/internal/cli"
)

func newRemove(nodes *adminhttp.Nodes) *cobra.Command {
	return &cobra.Command{
		Use:   "remove REPLICA",
		Short: "Permanently remove a replica of the metadata log",
		Long: `Permanently remove a replica of the metadata log. If that leaves fewer than five voters,
an observer is promoted, unless its consensus/role is observer. An observer has no replica
to remove: stop it, and run quorate broker unregister.`,
		Example: `  quorate consensus remove 3`,
		Args:    cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeByID(cmd, nodes, args[0], "remove", "removed")
		},
	}
}
