package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// describeTransactions answers DescribeTransactions (key 65), v0.
func (a *transactionAPI) describeTransactions(ctx context.Context, _ *Session, req *kmsg.DescribeTransactionsRequest) (*kmsg.DescribeTransactionsResponse, error) {
	return a.txns.DescribeTransactions(ctx, req), nil
}
