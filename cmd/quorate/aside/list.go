package aside

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/humanize"
)

func newList(where *location) *cobra.Command {
	out := &output.Flag{}
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the set-aside data on each node, with its size and the reason",
		Args:  cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return where.with(cmd, func(inv *inventory) error {
				var rows [][]any
				for _, e := range inv.entries {
					rows = append(rows, e.row())
				}
				header := []string{"node", "name", "kind", "offsets", "size", "since", "reason"}
				return errors.Join(out.Print(cmd.OutOrStdout(), inv.entries, header, rows), inv.failed)
			})
		},
	}
	out.Register(cmd)
	return cmd
}

func (e entry) row() []any {
	offsets, since := "-", "-"
	if o := e.Offsets; o != nil && o.Start < o.End {
		offsets = fmt.Sprintf("%d-%d", o.Start, o.End-1)
	} else if o != nil {
		offsets = "none"
	}
	if !e.Time.IsZero() {
		since = e.Time.Format(time.RFC3339)
	}
	return []any{e.Node, e.Name, string(e.Kind), offsets, humanize.Bytes(e.Bytes), since, e.Reason}
}
