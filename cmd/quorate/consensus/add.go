package consensus

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/adminhttp"
	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/core/parse"
)

func newAdd(nodes *adminhttp.Nodes) *cobra.Command {
	var address string
	var broker int32
	cmd := &cobra.Command{
		Use:   "add REPLICA --address HOST:PORT",
		Short: "Add a replica of the metadata log as a learner",
		Long: `Add a replica of the metadata log as a learner: it receives the log, but does not count
towards the quorum until it is promoted. Replica ids are never reused, not even for the
same broker after it has lost its disk.

Give the replica id of a running observer to make that node a learner. A new node needs no
command: it adds itself when it starts with cluster/join: true.`,
		Example: `  quorate consensus add 4 --address node4:7101`,
		Args:    cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			at, err := parse.Advertised(address)
			if err != nil {
				return cli.Usagef("--address must be the host:port at which the other replicas reach the new replica: %w", err)
			}
			id, err := replicaID(args[0])
			if err != nil {
				return err
			}
			if !cmd.Flags().Changed("broker") {
				broker = int32(id)
			}
			return changeMember(cmd, nodes, "added as a learner", httpserver.MemberChange{
				Op: "add", Replica: id, Broker: broker, Address: at.String(),
			})
		},
	}
	cmd.Flags().StringVar(&address, "address", "", "`host:port` at which the other replicas reach the new replica: consensus/peer/advertise in its config")
	cmd.Flags().Int32Var(&broker, "broker", 0, "the broker that owns the replica (default: the broker with the replica's id)")
	return cmd
}
