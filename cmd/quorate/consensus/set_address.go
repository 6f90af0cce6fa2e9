package consensus

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/adminhttp"
	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/core/parse"
)

func newSetAddress(nodes *adminhttp.Nodes) *cobra.Command {
	return &cobra.Command{
		Use:   "set-address REPLICA HOST:PORT",
		Short: "Change the address of a replica",
		Long: `Change the address at which the other replicas reach a replica. Afterwards stop the node,
change consensus/peer/advertise in its config file, and start it at the new address.`,
		Example: `  quorate consensus set-address 3 node3-new:7101`,
		Args:    cli.Arguments(2, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			at, err := parse.Advertised(args[1])
			if err != nil {
				return cli.Usagef("the other replicas need the host:port of this one: %w", err)
			}
			id, err := replicaID(args[0])
			if err != nil {
				return err
			}
			return changeMember(cmd, nodes, "is at "+at.String()+" now", httpserver.MemberChange{
				Op: "set-address", Replica: id, Address: at.String(),
			})
		},
	}
}
