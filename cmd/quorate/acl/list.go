package acl

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/kafka"
)

func newList(conn *kafka.Connection) *cobra.Command {
	f := &ruleFlags{}
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List rules",
		Long: `List all rules, or those that match the flags. A resource's name also selects the prefixes
and wildcards that cover it.`,
		Example: `  quorate acl list
  quorate acl list --topic orders`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.parse(cmd); err != nil {
				return err
			}
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				all, err := readACLs(ctx, client)
				if err != nil {
					return err
				}
				return printACLs(cmd.OutOrStdout(), &f.out, f.selected(all, true))
			})
		},
	}
	f.registerWithPrefix(cmd)
	return cmd
}
