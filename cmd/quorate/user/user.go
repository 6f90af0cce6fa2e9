// Package user implements `quorate user`.
package user

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// NewCommand returns `quorate user`.
func NewCommand() *cobra.Command {
	conn := &kafka.Connection{}
	cmd := cli.Parent(&cobra.Command{Use: "user", Short: "Create, list and delete users, and change their passwords"},
		newPassword(conn, true), newPassword(conn, false), newList(conn), newDelete(conn))
	conn.Register(cmd)
	return cmd
}

// credentialsOf returns a user's credentials and the broker that it asked: the controller,
// because other brokers may not have seen the previous command's change yet.
func credentialsOf(ctx context.Context, client *kgo.Client, name string) (*kgo.Broker, []kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo, error) {
	id, err := kafka.Controller(ctx, client)
	if err != nil {
		return nil, nil, err
	}
	broker := client.Broker(int(id))
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	req.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: name}}
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return nil, nil, clienterror.Explain(err, "")
	}
	if resp.ErrorCode != 0 || len(resp.Results) == 0 || resp.Results[0].ErrorCode == kerr.ResourceNotFound.Code {
		return broker, nil, clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage)
	}
	result := resp.Results[0]
	return broker, result.CredentialInfos, clienterror.ExplainCode(result.ErrorCode, result.ErrorMessage)
}

func alterCredentials(ctx context.Context, broker *kgo.Broker, req *kmsg.AlterUserSCRAMCredentialsRequest) error {
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return clienterror.Explain(err, "")
	}
	for _, result := range resp.Results {
		err = errors.Join(err, clienterror.ExplainCode(result.ErrorCode, result.ErrorMessage))
	}
	return err
}

func noSuchUser(name string) error { return fmt.Errorf("there is no user %q", name) }
