package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/core/auth"
)

func newUser() *cobra.Command {
	conn := &connection{}
	cmd := cli.Parent(&cobra.Command{Use: "user", Short: "Create, list and delete users, and change their passwords"},
		newUserPassword(conn, true), newUserPassword(conn, false), newUserList(conn), newUserDelete(conn))
	conn.register(cmd)
	return cmd
}

// newUserPassword returns `user create` or `user passwd`.
func newUserPassword(conn *connection, create bool) *cobra.Command {
	verb, short, done := "passwd", "Change a user's password", "changed the password of %s"
	if create {
		verb, short, done = "create", "Create a user", "created user %s"
	}
	cmd := &cobra.Command{
		Use:   verb + " NAME",
		Short: short,
		Long:  short + ".\n\nThe password works with both SCRAM mechanisms, with PLAIN and on the admin listener.",
		Example: "  quorate user " + verb + " alice\n" +
			"  quorate user " + verb + " alice --generate > alice.password",
		Args: cli.Arguments(1, 1),
	}
	file := cmd.Flags().String("new-password-file", "", "`file` with the new password (default: ask)")
	generate := cmd.Flags().Bool("generate", false, "generate the password and print it")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		name := userName(args[0])
		if name == "" || strings.TrimSpace(name) != name || strings.ContainsFunc(name, unicode.IsControl) {
			return cli.Usagef("the user name %q is empty, or has surrounding spaces or control characters", name)
		}
		password, err := newPassword(cmd, name, *file, *generate)
		if err != nil {
			return err
		}
		return conn.withClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
			broker, err := checkUser(ctx, client, name, create)
			if err != nil {
				return err
			}
			report := cmd.OutOrStdout()
			if *generate { // first, so that no user gets a password that was lost
				if _, err := fmt.Fprintln(report, password); err != nil {
					return fmt.Errorf("print the password: %w; nothing was changed", err)
				}
				report = cmd.ErrOrStderr()
			}
			if err := setPassword(ctx, broker, name, password); err != nil {
				return err
			}
			if create {
				warnOfUser(cmd, name)
			}
			return printLine(report, done, name)
		})
	}
	return cmd
}

// userName strips the optional "User:" prefix that ACLs use.
func userName(arg string) string { return strings.TrimPrefix(arg, "User:") }

func newPassword(cmd *cobra.Command, name, file string, generate bool) (string, error) {
	if generate {
		return rand.Text(), cli.MutuallyExclusive(cmd, "generate", "new-password-file")
	}
	password, err := readPassword(cmd, "--new-password-file", file, "New password for "+name)
	if err != nil || file != "" {
		return password, err
	}
	again, err := readPassword(cmd, "--new-password-file", "", "Repeat it")
	if err == nil && again != password {
		err = cli.Usagef("the passwords differ")
	}
	return password, err
}

// checkUser returns the broker to send a user's password to. The user must be new if create is set, and must exist
// otherwise.
func checkUser(ctx context.Context, client *kgo.Client, name string, create bool) (*kgo.Broker, error) {
	broker, credentials, err := credentialsOf(ctx, client, name)
	switch {
	case err != nil:
		return nil, err
	case create && len(credentials) > 0:
		return nil, fmt.Errorf("user %q already exists; quorate user passwd changes its password", name)
	case !create && len(credentials) == 0:
		return nil, noSuchUser(name)
	}
	return broker, nil
}

func setPassword(ctx context.Context, broker *kgo.Broker, name, password string) error {
	req, err := auth.PasswordRequest(name, password)
	if err != nil {
		return err
	}
	err = alterCredentials(ctx, broker, req)
	if code, ok := errors.AsType[*kerr.Error](err); ok && !code.Retriable {
		return fmt.Errorf("set the password of %s: %w", name, err)
	}
	if err != nil {
		return fmt.Errorf("the password of %s may or may not have been set: %w", name, err)
	}
	return nil
}

// credentialsOf returns a user's credentials and the broker that it asked: the controller,
// because other brokers may not have seen the previous command's change yet.
func credentialsOf(ctx context.Context, client *kgo.Client, name string) (*kgo.Broker, []kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo, error) {
	cluster, err := kadm.NewClient(client).BrokerMetadata(ctx)
	if err != nil {
		return nil, nil, explain(err, "")
	}
	if !slices.Contains(cluster.Brokers.NodeIDs(), cluster.Controller) {
		return nil, nil, errNoController
	}
	broker := client.Broker(int(cluster.Controller))
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	req.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: name}}
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return nil, nil, explain(err, "")
	}
	if resp.ErrorCode != 0 || len(resp.Results) == 0 || resp.Results[0].ErrorCode == kerr.ResourceNotFound.Code {
		return broker, nil, explainCode(resp.ErrorCode, resp.ErrorMessage)
	}
	result := resp.Results[0]
	return broker, result.CredentialInfos, explainCode(result.ErrorCode, result.ErrorMessage)
}

func alterCredentials(ctx context.Context, broker *kgo.Broker, req *kmsg.AlterUserSCRAMCredentialsRequest) error {
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return explain(err, "")
	}
	for _, result := range resp.Results {
		err = errors.Join(err, explainCode(result.ErrorCode, result.ErrorMessage))
	}
	return err
}

// explainCode is like explain, but for the error fields of a response. It returns nil for
// code 0.
func explainCode(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	if message == nil {
		message = new("")
	}
	return explain(kerr.ErrorForCode(code), *message)
}

func noSuchUser(name string) error { return fmt.Errorf("there is no user %q", name) }

func newUserDelete(conn *connection) *cobra.Command {
	return &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a user",
		Long: `Delete a user. Its ACLs and quotas stay, and its open connections last until they have to
re-authenticate. To lock a user out immediately, remove its ACLs too.`,
		Example: "  quorate user delete alice",
		Args:    cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := userName(args[0])
			if name == conn.login.user {
				return cli.Usagef("you are logged in as %s; log in as another administrator to delete this user", name)
			}
			return conn.withClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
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
					return failure("delete user "+name, err)
				}
				return printLine(cmd.OutOrStdout(), "deleted user %s", name)
			})
		},
	}
}

// userRow is a user as `user list` shows it.
type userRow struct {
	Name       string   `json:"name"`
	Mechanisms []string `json:"mechanisms"`
}

func newUserList(conn *connection) *cobra.Command {
	var out output
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the users that have a password",
		Args:  cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return conn.admin(cmd, func(ctx context.Context, adm *kadm.Client) error {
				users, err := adm.DescribeUserSCRAMs(ctx)
				if err != nil {
					return explain(err, "")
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
				return out.print(cmd.OutOrStdout(), list, []string{"name", "mechanisms"}, rows)
			})
		},
	}
	out.register(cmd)
	return cmd
}
