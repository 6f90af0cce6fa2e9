package group

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient/clienterror"
)

func newDelete(conn *kafka.Connection) *cobra.Command {
	return &cobra.Command{
		Use:   "delete NAME...",
		Short: "Delete groups without members, and their offsets",
		Args:  cli.Arguments(1, -1),
		RunE: func(cmd *cobra.Command, names []string) error {
			return conn.Admin(cmd.Context(), func(ctx context.Context, adm *kadm.Client) error {
				deleted, err := adm.DeleteGroups(ctx, cli.Unique(names)...)
				if err != nil {
					return clienterror.Explain(err, "")
				}
				return cli.EachName(names, func(name string) error {
					if g := deleted[name]; g.Err != nil {
						return clienterror.Of("delete group "+name, clienterror.WithMessage(g.Err, g.ErrMessage))
					}
					return output.Line(cmd.OutOrStdout(), "deleted %s", name)
				})
			})
		},
	}
}
