package main

import (
	"net"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/core/admin"
)

func newConsensusDemote(nodes *adminNodes) *cobra.Command {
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

func newConsensusSetAddress(nodes *adminNodes) *cobra.Command {
	return &cobra.Command{
		Use:   "set-address REPLICA HOST:PORT",
		Short: "Change the address of a replica",
		Long: `Change the address at which the other replicas reach a replica. Afterwards stop the node,
change consensus/peer/advertise in its config file, and start it at the new address.`,
		Example: `  quorate consensus set-address 3 node3-new:9193`,
		Args:    cli.Arguments(2, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, _, err := net.SplitHostPort(args[1]); err != nil {
				return cli.Usagef("%q is not an address that the other replicas can reach; it must be host:port, such as node3:9193", args[1])
			}
			id, err := replicaID(args[0])
			if err != nil {
				return err
			}
			return changeMember(cmd, nodes, "is at "+args[1]+" now", admin.MemberChange{
				Op: "set-address", Member: admin.Member{Replica: id, Address: args[1]},
			})
		},
	}
}
