package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// endTxn answers EndTxn (key 26), v0 to v5.
func (a *transactionAPI) endTxn(ctx context.Context, _ *Session, req *kmsg.EndTxnRequest) (*kmsg.EndTxnResponse, error) {
	return a.txns.EndTxn(ctx, req), nil
}
