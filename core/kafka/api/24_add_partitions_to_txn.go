package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// addPartitionsToTxn answers AddPartitionsToTxn (key 24), v0 to v5.
func (a *transactionAPI) addPartitionsToTxn(ctx context.Context, _ *Session, req *kmsg.AddPartitionsToTxnRequest) (*kmsg.AddPartitionsToTxnResponse, error) {
	return a.txns.AddPartitionsToTxn(ctx, req), nil
}
