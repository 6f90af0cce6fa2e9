package user

import (
	"context"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// userRow is a user as `user list` shows it.
type userRow struct {
	Name       string   `json:"name"`
	Mechanisms []string `json:"mechanisms"`
}

func newList(conn *kafka.Connection) *cobra.Command {
	var out output.Flag
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the users that have a password",
		Args:  cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return conn.Admin(cmd.Context(), func(ctx context.Context, adm *kadm.Client) error {
				users, err := adm.DescribeUserSCRAMs(ctx)
				if err != nil {
					return clienterror.Explain(err, "")
				}
				list := []userRow{}
				var rows [][]any
				for _, u := range users.Sorted() {
					row := userRow{Name: u.User}
					for _, c := range u.CredInfos {
						row.Mechanisms = append(row.Mechanisms, c.Mechanism.String())
					}
					list, rows = append(list, row), append(rows, []any{row.Name, strings.Join(row.Mechanisms, ",")})
				}
				return out.Print(cmd.OutOrStdout(), list, []string{"name", "mechanisms"}, rows)
			})
		},
	}
	out.Register(cmd)
	return cmd
}
