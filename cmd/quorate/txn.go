package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

func newTxn() *cobra.Command {
	conn := &connection{}
	cmd := cli.Parent(&cobra.Command{Use: "txn", Short: "List, describe and abort transactions"},
		newTxnList(conn), newTxnDescribe(conn), newTxnAbort(conn))
	conn.register(cmd)
	return cmd
}

type txnRow struct {
	ID          string `json:"transactional_id"`
	State       string `json:"state"`
	Producer    int64  `json:"producer_id"`
	Coordinator int32  `json:"coordinator"`
}

func newTxnList(conn *connection) *cobra.Command {
	var out output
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
			return conn.admin(cmd, func(ctx context.Context, adm *kadm.Client) error {
				if hanging.on {
					found, err := hanging.find(ctx, adm)
					if err != nil {
						return err
					}
					return printHanging(cmd, &out, found)
				}
				txns, err := adm.ListTransactions(ctx, nil, states)
				if err != nil {
					return explain(err, "")
				}
				list, rows := []txnRow{}, [][]any{}
				for _, x := range txns.Sorted() {
					row := txnRow{x.TxnID, x.State, x.ProducerID, x.Coordinator}
					list = append(list, row)
					rows = append(rows, []any{row.ID, row.State, row.Producer, row.Coordinator})
				}
				return out.print(cmd.OutOrStdout(), list, []string{"transactional id", "state", "producer id", "coordinator"}, rows)
			})
		},
	}
	out.register(cmd)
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

type txnDescription struct {
	txnRow
	Epoch      int16      `json:"producer_epoch"`
	Timeout    string     `json:"timeout"`
	Started    *time.Time `json:"started,omitempty"`
	Partitions []string   `json:"partitions"`
}

func newTxnDescribe(conn *connection) *cobra.Command {
	var out output
	cmd := &cobra.Command{
		Use:   "describe TRANSACTIONAL-ID",
		Short: "Show a producer's latest transaction and its partitions",
		Args:  cli.Arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return conn.admin(cmd, func(ctx context.Context, adm *kadm.Client) error {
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
				return out.print(cmd.OutOrStdout(), d,
					[]string{"transactional id", "state", "producer id", "epoch", "coordinator", "timeout", "started", "partitions"},
					[][]any{{d.ID, d.State, d.Producer, d.Epoch, d.Coordinator, d.Timeout, started, strings.Join(d.Partitions, ",")}})
			})
		},
	}
	out.register(cmd)
	return cmd
}

func describeTxn(ctx context.Context, adm *kadm.Client, id string) (kadm.DescribedTransaction, error) {
	described, err := adm.DescribeTransactions(ctx, id)
	x := described[id]
	switch {
	case errors.Is(x.Err, kerr.TransactionalIDNotFound):
		return x, fmt.Errorf("there is no transactional id %q", id)
	case err != nil:
		return x, explain(err, "")
	case x.Err != nil:
		return x, failure("transactional id "+id, x.Err)
	}
	return x, nil
}

func newTxnAbort(conn *connection) *cobra.Command {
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
				return conn.admin(cmd, func(ctx context.Context, adm *kadm.Client) error { return abortHanging(ctx, cmd, adm, hanging) })
			}
			return conn.withClient(cmd.Context(), func(ctx context.Context, client *kgo.Client) error {
				return eachName(ids, func(id string) error { return abortTxn(ctx, cmd, client, id) })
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
			return printLine(cmd.OutOrStdout(), "aborted the transaction of %s", id)
		case !errors.Is(err, kerr.ConcurrentTransactions): // otherwise its markers are being written
			return failure("abort the transaction of "+id, err)
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("abort the transaction of %s: it is decided, but not every partition has a marker yet: %w", cli.Printable(id), ctx.Err())
		}
	}
}
