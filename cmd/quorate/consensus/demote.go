package consensus

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/adminhttp"
	"github.com/quorate/quorate/cmd/internal/cli"
)

func newDemote(nodes *adminhttp.Nodes) *cobra.Command {
	return &cobra.Command{
		Use:   "demote REPLICA",
		Short: "Demote a voter to a learner, which does not count towards the quorum",
		Long: `Demote a voter to a learner: it receives the log, but does not count towards the quorum.
Do this before an extended shutdown, so that the majority does not depend on it, and
promote it when it is back.`,
		Example: `  quorate consensus demote 3`,
		Args:    cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeByID(cmd, nodes, args[0], "demote", "is a learner now")
		},
	}
}
