package groups

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/console/frame"
)

type transactionRow struct {
	kadm.DescribedTransaction
	Started time.Time
	Timeout time.Duration
	Topics  []assignment
}

func listTransactions(ctx context.Context, r *frame.Request) error {
	var listed kadm.ListedTransactions
	r.Gather(ctx, frame.Part{What: "Transactions", Ask: func(ctx context.Context) (err error) {
		listed, err = r.Admin.ListTransactions(ctx, nil, adminclient.OpenTransactionStates())
		return err
	}})
	noteCoordinators(r, "Transactions", settings.TransactionsTopic)
	var described kadm.DescribedTransactions
	if len(listed) > 0 { // kadm would describe every transactional id
		r.Gather(ctx, frame.Part{What: "Transactions", Ask: func(ctx context.Context) (err error) {
			described, err = r.Admin.DescribeTransactions(ctx, listed.TransactionalIDs()...)
			return err
		}})
	}
	var rows []transactionRow
	for _, x := range described.Sorted() {
		if x.Err != nil && !errors.Is(x.Err, kerr.TransactionalIDNotFound) {
			r.Missing("Transactions", clienterror.Explain(x.Err, ""))
		}
		if x.Err == nil && adminclient.IsOpenTransaction(x.State) { // it may have ended since it was listed
			rows = append(rows, newTransactionRow(x))
		}
	}
	table := frame.NewTable(r, rows, frame.TableSpec[transactionRow]{
		Noun: "transaction", Sort: "started", From: []string{"Transactions"}, Text: func(x transactionRow) string { return x.TxnID },
		Columns: []frame.Column[transactionRow]{
			{Title: "Transactional id", Key: "id", Compare: frame.By(func(x transactionRow) string { return x.TxnID })},
			{Title: "State", Class: "wide"},
			{Title: "Started", Key: "started", Compare: frame.By(func(x transactionRow) int64 { return x.StartTimestamp })},
			{Title: "Timeout", Class: "wide", Numeric: true},
			{Title: "Partitions"},
			{Title: "Producer id", Class: "wide", Numeric: true},
			{Title: "Coordinator", Class: "wide", Numeric: true},
		},
	})
	return r.Render(frame.Page{Template: "transactions", Data: table, Title: "Open transactions", Live: true, Styles: []string{"groups.css"}})
}

func newTransactionRow(x kadm.DescribedTransaction) transactionRow {
	row := transactionRow{DescribedTransaction: x, Timeout: time.Duration(x.TimeoutMillis) * time.Millisecond, Topics: assignments(x.Topics)}
	if x.StartTimestamp >= 0 {
		row.Started = time.UnixMilli(x.StartTimestamp)
	}
	return row
}
