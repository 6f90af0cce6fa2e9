package txn

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient/clienterror"
)

type txnDescription struct {
	txnRow
	Epoch      int16      `json:"producer_epoch"`
	Timeout    string     `json:"timeout"`
	Started    *time.Time `json:"started,omitempty"`
	Partitions []string   `json:"partitions"`
}

func newDescribe(conn *kafka.Connection) *cobra.Command {
	var out output.Flag
	cmd := &cobra.Command{
		Use:   "describe TRANSACTIONAL-ID",
		Short: "Show a producer's latest transaction and its partitions",
		Args:  cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return conn.Admin(cmd.Context(), func(ctx context.Context, adm *kadm.Client) error {
				x, err := describeTxn(ctx, adm, args[0])
				if err != nil {
					return err
				}
				d := txnDescription{
					txnRow: txnRow{x.TxnID, x.State, x.ProducerID, x.Coordinator}, Epoch: x.ProducerEpoch,
					Timeout: (time.Duration(x.TimeoutMillis) * time.Millisecond).String(), Partitions: []string{},
				}
				started := "-"
				if x.StartTimestamp >= 0 {
					at := time.UnixMilli(x.StartTimestamp).UTC()
					d.Started, started = &at, at.Format(time.RFC3339)
				}
				for _, t := range x.Topics.Sorted() {
					for _, p := range t.Partitions {
						d.Partitions = append(d.Partitions, fmt.Sprintf("%s-%d", t.Topic, p))
					}
				}
				return out.Print(cmd.OutOrStdout(), d,
					[]string{"transactional id", "state", "producer id", "epoch", "coordinator", "timeout", "started", "partitions"},
					[][]any{{d.ID, d.State, d.Producer, d.Epoch, d.Coordinator, d.Timeout, started, strings.Join(d.Partitions, ",")}})
			})
		},
	}
	out.Register(cmd)
	return cmd
}

func describeTxn(ctx context.Context, adm *kadm.Client, id string) (kadm.DescribedTransaction, error) {
	described, err := adm.DescribeTransactions(ctx, id)
	x := described[id]
	switch {
	case errors.Is(x.Err, kerr.TransactionalIDNotFound):
		return x, fmt.Errorf("there is no transactional id %q", id)
	case err != nil:
		return x, clienterror.Explain(err, "")
	case x.Err != nil:
		return x, clienterror.Of("transactional id "+id, x.Err)
	}
	return x, nil
}
