package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/protocol"
)

// addOffsetsToTxn answers AddOffsetsToTxn (key 25), v0 to v4. It creates the offsets topic if
// necessary, because the group's coordinator may not have been looked up yet.
func (a *transactionAPI) addOffsetsToTxn(ctx context.Context, _ *Session, req *kmsg.AddOffsetsToTxnRequest) (*kmsg.AddOffsetsToTxnResponse, error) {
	a.creator.ensureInternal(ctx, group.OffsetsTopic)
	partition := a.groups.PartitionFor(req.Group)
	if partition < 0 {
		resp := kmsg.NewPtrAddOffsetsToTxnResponse()
		resp.ErrorCode = int16(protocol.CoordinatorNotAvailable)
		return resp, nil
	}
	return a.txns.AddOffsetsToTxn(ctx, req, group.OffsetsTopic, partition), nil
}
