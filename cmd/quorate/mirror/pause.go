package mirror

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

func newPause(conn *kafka.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "pause SOURCE [TOPIC...]",
		Short: "Pause a mirror, or some of its topics",
		Long: `Pause a mirror, or some of its topics. They stay readable, and read-only.

Resume before the source deletes records or tombstones that have not been copied. Otherwise their
partitions stop.`,
		Example: "  quorate mirror pause old",
	}
	return withSelection(cmd, conn, mirrors.Pause, &mirrors.Selection{}, "paused")
}

func newResume(conn *kafka.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "resume SOURCE [TOPIC...]",
		Short: "Resume a mirror, or some of its topics",
		Long: `Resume a mirror, or some of its topics. Stopped partitions try again, and stop again if the reason
still holds; see quorate mirror status.

If the source has deleted records before they were copied, --accept-loss continues at the start of
its log, and deletes the earlier records here too.`,
		Example: `  quorate mirror resume old
  quorate mirror resume old orders --accept-loss`,
	}
	var req mirrors.Selection
	cmd.Flags().BoolVar(&req.AcceptLoss, "accept-loss", false, "continue without the records or tombstones that the source deleted before they were copied")
	return withSelection(cmd, conn, mirrors.Resume, &req, "resumed")
}

// withSelection makes cmd perform a call on what its arguments select.
func withSelection(cmd *cobra.Command, conn *kafka.Connection, call adminrpc.Call[mirrors.Selection, struct{}], req *mirrors.Selection, done string) *cobra.Command {
	var out output.Flag
	out.Register(cmd)
	cmd.Args = cli.Arguments(1, -1)
	cmd.RunE = connected(conn, func(cmd *cobra.Command, c cluster, args []string) error {
		chosen, err := c.find(cmd.Context(), args)
		if err != nil {
			return err
		}
		req.Source, req.Topics = chosen.Source, chosen.named
		if _, err := change(cmd.Context(), c, call, *req); err != nil {
			return err
		}
		return out.Show(cmd.OutOrStdout(), req, func(w io.Writer) error { return output.Line(w, "%s %s", done, chosen) })
	})
	return cmd
}
