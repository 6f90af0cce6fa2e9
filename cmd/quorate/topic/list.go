package topic

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/kafka"
	"github.com/quorate/quorate/cmd/quorate/output"
	"github.com/quorate/quorate/core/view"
)

func newList(conn *kafka.Connection) *cobra.Command {
	var out output.Flag
	var internal bool
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List topics",
		Args:  cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return conn.Admin(cmd.Context(), func(ctx context.Context, adm *kadm.Client) error {
				list, err := view.Topics(ctx, adm, internal)
				if err != nil {
					return err
				}
				var rows [][]any
				for _, t := range list {
					rows = append(rows, []any{t.Name, t.Partitions, t.Replicas, t.ID})
				}
				return out.Print(cmd.OutOrStdout(), list, []string{"name", "partitions", "replicas", "id"}, rows)
			})
		},
	}
	out.Register(cmd)
	cmd.Flags().BoolVar(&internal, "internal", false, "include internal topics")
	return cmd
}
