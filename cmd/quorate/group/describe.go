package group

import (
	"context"
	"fmt"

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
		Short: "Show a group's members, offsets and lag",
		Args:  cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return conn.Admin(cmd.Context(), func(ctx context.Context, adm *kadm.Client) error {
				var d view.Group
				if err := kafka.UntilAvailable(ctx, func() (err error) {
					d, err = view.DescribeGroup(ctx, adm, args[0])
					return err
				}); err != nil {
					return err
				}
				if out.Format == "table" {
					fmt.Fprintf(cmd.OutOrStdout(), "group %s: %s, %s, coordinator %d\n", cli.Printable(d.Group), d.State, phrase.Plural(d.Members, "member"), d.Coordinator)
				}
				var rows [][]any
				for _, o := range d.Offsets {
					rows = append(rows, []any{o.Topic, o.Partition, o.Committed, o.End, o.Lag, o.Member, o.Host})
				}
				return out.Print(cmd.OutOrStdout(), d, []string{"topic", "partition", "committed", "end", "lag", "member", "host"}, rows)
			})
		},
	}
	out.Register(cmd)
	return cmd
}
