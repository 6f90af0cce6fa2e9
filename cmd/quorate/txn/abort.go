package txn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/sleep"
)

func newAbort(conn *kafka.Connection) *cobra.Command {
	hanging := &hangingFlags{}
	cmd := &cobra.Command{
		Use:   "abort [TRANSACTIONAL-ID...]",
		Short: "Abort open transactions, and fence their producers",
		Long: "Abort the open transactions of producers, and fence the producers: they must " +
			"reinitialize.\n\nWith --hanging, abort what quorate txn list --hanging shows.",
		Args: cli.Arguments(0, -1),
		RunE: func(cmd *cobra.Command, ids []string) error {
			if hanging.on == (len(ids) > 0) {
				return errors.New("name transactional ids, or use --hanging")
			}
			if hanging.on {
				return conn.Admin(cmd.Context(), func(ctx context.Context, adm *kadm.Client) error { return abortHanging(ctx, cmd, adm, hanging) })
			}
			return conn.WithClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				return cli.EachName(ids, func(id string) error { return abortTxn(ctx, cmd, client, id) })
			})
		},
	}
	hanging.register(cmd)
	return cmd
}

// abortTxn takes over the transactional id, as a second producer would.
func abortTxn(ctx context.Context, cmd *cobra.Command, client *kgo.Client, id string) error {
	x, err := describeTxn(ctx, kadm.NewClient(client), id)
	if err != nil {
		return err
	}
	if x.State != "Ongoing" {
		return fmt.Errorf("transactional id %s has no open transaction: its state is %s", cli.Printable(id), x.State)
	}
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = &id, x.TimeoutMillis
	for {
		resp, err := req.RequestWith(ctx, client)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		switch {
		case err == nil:
			return output.Line(cmd.OutOrStdout(), "aborted the transaction of %s", id)
		case !errors.Is(err, kerr.ConcurrentTransactions): // otherwise its markers are being written
			return clienterror.Of("abort the transaction of "+id, err)
		}
		if !sleep.For(ctx, 100*time.Millisecond) {
			return fmt.Errorf("abort the transaction of %s: it is decided, but not every partition has a marker yet: %w", cli.Printable(id), ctx.Err())
		}
	}
}
