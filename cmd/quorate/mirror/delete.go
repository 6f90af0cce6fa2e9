package mirror

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

func newDelete(conn *kafka.Connection) *cobra.Command {
	var out output.Flag
	var req mirrors.Deletion
	cmd := &cobra.Command{
		Use:   "delete SOURCE",
		Short: "End a mirror",
		Long: `End a mirror. Promoted topics, groups' offsets and ACLs stay, and the source is not changed.

While the mirror has topics that are not promoted, the command needs --delete-topics.`,
		Example: "  quorate mirror delete old",
		Args:    cli.Arguments(1, 1),
	}
	out.Register(cmd)
	cmd.Flags().BoolVar(&req.Topics, "delete-topics", false, "also delete this cluster's copies of the topics that are not promoted")
	cmd.RunE = connected(conn, func(cmd *cobra.Command, c cluster, args []string) error {
		chosen, err := c.find(cmd.Context(), args)
		if err != nil {
			return err
		}
		if len(chosen.named) > 0 { // guessing would delete more than was named
			return fmt.Errorf("%[1]s is a topic of mirror %[2]s; to drop only this topic, add it to --exclude of quorate mirror create %[2]s, beside any earlier patterns, then run quorate topic delete %[1]s, which discards its records here", args[0], chosen.Source)
		}
		req.Source = chosen.Source
		if _, err := change(cmd.Context(), c, mirrors.Delete, req); err != nil {
			return err
		}
		deleted := append([]string{}, namesOf(chosen.Topics)...)
		c.seenEverywhere(cmd, "", deleted)
		return out.Show(cmd.OutOrStdout(), map[string]any{"source": req.Source, "deleted_topics": deleted}, func(w io.Writer) error {
			p := page{w: w}
			for _, name := range deleted {
				p.line("deleted topic %s", name)
			}
			p.line("deleted %s", chosen)
			return p.err
		})
	})
	return cmd
}
