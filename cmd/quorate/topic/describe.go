package topic

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/kafka"
	"github.com/quorate/quorate/cmd/quorate/output"
	"github.com/quorate/quorate/core/view"
	"github.com/quorate/quorate/core/view/phrase"
)

func newDescribe(conn *kafka.Connection) *cobra.Command {
	var out output.Flag
	cmd := &cobra.Command{
		Use:   "describe NAME",
		Short: "Show a topic's partitions, leaders, replicas and settings",
		Args:  cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return conn.Admin(cmd.Context(), func(ctx context.Context, adm *kadm.Client) error {
				d, err := view.DescribeTopic(ctx, adm, args[0])
				if err != nil {
					return err
				}
				if out.Format == "table" {
					fmt.Fprintf(cmd.OutOrStdout(), "topic %s, id %s\n", d.Name, d.ID)
					for _, k := range slices.Sorted(maps.Keys(d.Configs)) {
						fmt.Fprintf(cmd.OutOrStdout(), "  %s\n", cli.Printable(k+"="+d.Configs[k]))
					}
				}
				var rows [][]any
				for _, p := range d.Partitions {
					var start, end any = p.Start, p.End
					if p.End < 0 {
						start, end = "-", "-"
					}
					rows = append(rows, []any{p.Partition, p.Leader, p.LeaderEpoch, phrase.IDs(p.Replicas), phrase.IDs(p.ISR), start, end})
				}
				return out.Print(cmd.OutOrStdout(), d, []string{"partition", "leader", "epoch", "replicas", "isr", "start", "end"}, rows)
			})
		},
	}
	out.Register(cmd)
	return cmd
}
