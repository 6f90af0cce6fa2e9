package broker

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/reassignment"
)

func newDrain(conn *kafka.Connection) *cobra.Command {
	flags, undo := &reassignment.Flags{}, false
	cmd := &cobra.Command{
		Use:   "drain BROKER...",
		Short: "Move all replicas off a broker, and keep new partitions off it",
		Long: `Move all replicas off a broker, and keep new partitions off it until the drain is undone or the
broker is unregistered. The broker may be slow, hang or be down. Nothing changes if too few brokers
would remain. The command succeeds once the remaining replicas are found intact, and its last line
is the next step.

` + reassignment.Help,
		Example: `  quorate broker drain 4 --dry-run
  quorate broker drain 4 --throttle 50MB
  quorate broker drain 4 --undo`,
		Args: cli.Arguments(1, -1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var ids []int32
			for _, arg := range kafka.SettingKeys(args) { // also takes 4,5
				id, err := parseID(arg)
				if err != nil {
					return err
				}
				ids = append(ids, id)
			}
			slices.Sort(ids)
			ids = slices.Compact(ids)
			if !undo {
				return flags.Drain(cmd, conn, ids)
			}
			for _, name := range []string{"dry-run", "throttle", "parallel"} {
				if cmd.Flags().Changed(name) {
					return cli.Usagef("--undo moves nothing, and takes no --%s", name)
				}
			}
			return flags.Undrain(cmd, conn, ids)
		},
	}
	flags.Register(cmd)
	cmd.Flags().BoolVar(&undo, "undo", false, "let the broker take replicas again")
	return cmd
}
