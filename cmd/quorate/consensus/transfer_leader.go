package consensus

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/adminhttp"
	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/ops/httpserver"
)

func newTransferLeader(nodes *adminhttp.Nodes) *cobra.Command {
	var to uint64
	cmd := &cobra.Command{
		Use:     "transfer-leader",
		Short:   "Move the leadership of the metadata log to another replica",
		Example: `  quorate consensus transfer-leader --to 2`,
		Args:    cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			leader, err := nodes.Leader(cmd.Context())
			if err != nil {
				return err
			}
			if to != 0 && to == leader.Status.Replica.Leader {
				_, err := fmt.Fprintf(cmd.OutOrStdout(), "replica %d is already the leader, in term %d\n", to, leader.Status.Replica.Term)
				return err
			}
			var now httpserver.ConsensusStatus
			if err := nodes.Post(cmd.Context(), leader.Address, "/consensus/transfer-leader", httpserver.TransferRequest{To: to}, &now); err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "node %d handed over; term %d\n", leader.Status.Node, now.Replica.Term)
			return err
		},
	}
	cmd.Flags().Uint64Var(&to, "to", 0, "the `replica` that takes over (default: the most up-to-date one)")
	return cmd
}
