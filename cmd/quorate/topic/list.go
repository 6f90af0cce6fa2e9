package topic

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
)

func newList(conn *kafka.Connection) *cobra.Command {
	var out output.Flag
	var internal bool
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List topics",
		Args:  cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				list, err := adminclient.Topics(ctx, client, internal)
				if err != nil {
					return err
				}
				header, rows := topicTable(list)
				return out.Print(cmd.OutOrStdout(), list, header, rows)
			})
		},
	}
	out.Register(cmd)
	cmd.Flags().BoolVar(&internal, "internal", false, "include internal topics")
	return cmd
}

// topicTable has a column for the replication only if it is not the same plain isr in every row.
func topicTable(list []adminclient.TopicSummary) (header []string, rows [][]any) {
	header = []string{"name", "partitions", "replicas", "id"}
	if slices.ContainsFunc(list, func(t adminclient.TopicSummary) bool {
		return t.Replication != logletstatus.InSyncReplicas || t.Unsettled > 0
	}) {
		header = append(header, "replication")
	}
	for _, t := range list {
		mechanism := t.Replication
		if t.Unsettled > 0 {
			mechanism += fmt.Sprintf(" (%d of %d partitions)", t.Partitions-t.Unsettled, t.Partitions)
		}
		rows = append(rows, []any{t.Name, t.Partitions, t.Replicas, t.ID, mechanism}[:len(header)])
	}
	return header, rows
}
