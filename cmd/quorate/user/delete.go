package user

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/login"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/humanize"
)

func newDelete(conn *kafka.Connection) *cobra.Command {
	return &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a user",
		Long: `Delete a user. Every node closes the connections that have logged in with its password.
Its ACLs and quotas stay, and still apply to a token or a certificate with that name.`,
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
					return clienterror.Of("delete user "+name, err)
				}
				warnOfACLs(ctx, cmd, broker, name)
				return output.Line(cmd.OutOrStdout(), "deleted user %s", name)
			})
		},
	}
}

// warnOfACLs points out that ACLs outlive a user, and pass to the next one of that name.
func warnOfACLs(ctx context.Context, cmd *cobra.Command, broker *kgo.Broker, name string) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType, req.Principal = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAllow, new(acl.UserPrefix+name)
	resp, err := req.RequestWith(ctx, broker)
	if err == nil && resp.ErrorCode != kerr.SecurityDisabled.Code {
		err = clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		cli.Warnf(cmd, "%v", clienterror.Of("list the ACLs of "+name, err))
		return
	}
	grants := 0
	for _, r := range resp.Resources {
		grants += len(r.ACLs)
	}
	if grants > 0 && name != acl.Wildcard {
		cli.Warnf(cmd, "the name %s has %s, which any user of that name gets; if that is not meant, run: quorate acl remove --user %[1]q --permission allow "+
			"(with allow.everyone.if.no.acl.found, a resource that loses its last rule is open to everyone)", name, humanize.Plural(grants, "permission"))
	}
}
