package group

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
)

func newList(conn *kafka.Connection) *cobra.Command {
	var out output.Flag
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List groups and their lag",
		Long: `List groups and their lag: the number of offsets that a group has yet to commit, in
all partitions of its topics, without deleted records. The lag is - if a partition has no
leader, if the group has no topics, or if you may not describe the group.

The protocol is the kind of group: consumer, or share for a share group, whose lag is the
number of records that it has not finished.`,
		Args: cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				var groups kadm.ListedGroups
				if err := kafka.UntilAvailable(ctx, func() (err error) {
					groups, err = kadm.NewClient(client).ListGroups(ctx)
					return err
				}); err != nil {
					return clienterror.Explain(err, "")
				}
				list, err := adminclient.SummarizeGroups(ctx, client, groups)
				if err != nil {
					cli.Warnf(cmd, "the lag is unknown: %v", clienterror.Explain(err, ""))
				}
				var rows [][]any
				for _, g := range list {
					var lag any = output.Unknown
					if g.Lag != nil {
						lag = *g.Lag
					}
					rows = append(rows, []any{g.Group, g.State, g.Protocol, g.Coordinator, lag})
				}
				return out.Print(cmd.OutOrStdout(), list, []string{"group", "state", "protocol", "coordinator", "lag"}, rows)
			})
		},
	}
	out.Register(cmd)
	return cmd
}
