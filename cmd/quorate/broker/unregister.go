package broker

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient/clienterror"
)

func newUnregister(conn *kafka.Connection) *cobra.Command {
	return &cobra.Command{
		Use:   "unregister BROKER",
		Short: "Unregister a broker that is permanently gone and has no replicas",
		Long: `Unregister a broker that is permanently gone and has no replicas; quorate broker drain moves
them. Its replica of the metadata log is removed separately: see quorate consensus remove.`,
		Example: `  quorate broker unregister 1`,
		Args:    cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := parseID(args[0])
			if err != nil {
				return err
			}
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				req := kmsg.NewPtrUnregisterBrokerRequest()
				req.BrokerID = id
				resp, err := req.RequestWith(ctx, client)
				if err != nil {
					return clienterror.Explain(err, "")
				}
				if err := clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage); err != nil {
					return fmt.Errorf("unregister broker %d: %w", id, err)
				}
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "unregistered broker %d\n", id)
				return err
			})
		},
	}
}
