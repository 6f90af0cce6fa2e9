package user

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/login"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/view/failure"
)

func newDelete(conn *kafka.Connection) *cobra.Command {
	return &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a user",
		Long: `Delete a user. Its ACLs and quotas stay, and its open connections last until they have to
re-authenticate. To lock a user out immediately, remove its ACLs too.`,
		Example: "  quorate user delete alice",
		Args:    cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := login.UserName(args[0])
			if name == conn.Login.User {
				return cli.Usagef("you are logged in as %s; log in as another administrator to delete this user", name)
			}
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				broker, credentials, err := credentialsOf(ctx, client, name)
				if err != nil {
					return err
				}
				if len(credentials) == 0 {
					return noSuchUser(name)
				}
				req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
				for _, c := range credentials {
					req.Deletions = append(req.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: name, Mechanism: c.Mechanism})
				}
				if err := alterCredentials(ctx, broker, req); err != nil {
					return failure.Of("delete user "+name, err)
				}
				return output.Line(cmd.OutOrStdout(), "deleted user %s", name)
			})
		},
	}
}
