package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// listTransactions answers ListTransactions (key 66), v0 to v2.
func (a *transactionAPI) listTransactions(ctx context.Context, _ *Session, req *kmsg.ListTransactionsRequest) (*kmsg.ListTransactionsResponse, error) {
	return a.txns.ListTransactions(ctx, req), nil
}
