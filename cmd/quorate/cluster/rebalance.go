package cluster

import (
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/reassignment"
)

func newRebalance() *cobra.Command {
	conn, flags := &kafka.Connection{}, &reassignment.Flags{}
	cmd := &cobra.Command{
		Use:   "rebalance",
		Short: "Spread replicas and leaders evenly over brokers and racks",
		Long: `Spread replicas and preferred leaders evenly over brokers and racks, with few moves. Each topic
is spread, including the internal ones. Brokers that are down or drained get nothing.

` + reassignment.Help,
		Example: `  quorate cluster rebalance --dry-run
  quorate cluster rebalance --throttle 50MB`,
		Args: cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error { return flags.Rebalance(cmd, conn) },
	}
	flags.Register(cmd)
	conn.Register(cmd)
	return cmd
}
