package txn

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient/clienterror"
)

type txnRow struct {
	ID          string `json:"transactional_id"`
	State       string `json:"state"`
	Producer    int64  `json:"producer_id"`
	Coordinator int32  `json:"coordinator"`
}

func newList(conn *kafka.Connection) *cobra.Command {
	var out output.Flag
	var states []string
	hanging := &hangingFlags{}
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List transactional ids and the state of their latest transaction",
		Long: "List transactional ids and the state of their latest transaction.\n\n" +
			"With --hanging, list transactions that are open in a partition and unknown to every coordinator. They hold up consumers with read_committed.",
		Args: cli.Arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			states, err := parseTxnStates(states)
			if err != nil {
				return err
			}
			return conn.Admin(cmd.Context(), func(ctx context.Context, adm *kadm.Client) error {
				if hanging.on {
					found, err := hanging.find(ctx, adm)
					if err != nil {
						return err
					}
					return printHanging(cmd, &out, found)
				}
				txns, err := adm.ListTransactions(ctx, nil, states)
				if err != nil {
					return clienterror.Explain(err, "")
				}
				list, rows := []txnRow{}, [][]any{}
				for _, x := range txns.Sorted() {
					row := txnRow{x.TxnID, x.State, x.ProducerID, x.Coordinator}
					list = append(list, row)
					rows = append(rows, []any{row.ID, row.State, row.Producer, row.Coordinator})
				}
				return out.Print(cmd.OutOrStdout(), list, []string{"transactional id", "state", "producer id", "coordinator"}, rows)
			})
		},
	}
	out.Register(cmd)
	cmd.Flags().StringSliceVar(&states, "state", nil, "only these states: Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit, CompleteAbort")
	hanging.register(cmd)
	return cmd
}

// txnStates are Kafka's names for the states of a transaction.
var txnStates = []string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "PrepareEpochFence", "Dead"}

// parseTxnStates returns the states as brokers spell them. A state that they do not know would match nothing.
func parseTxnStates(typed []string) (states []string, err error) {
	for _, text := range typed {
		word := strings.NewReplacer("-", "", "_", "", " ", "").Replace(text)
		i := slices.IndexFunc(txnStates, func(s string) bool { return strings.EqualFold(s, word) })
		if i < 0 {
			return nil, cli.OneOf("state", text, txnStates...)
		}
		states = append(states, txnStates[i])
	}
	return states, nil
}
