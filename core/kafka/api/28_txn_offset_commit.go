package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/coordinator/txn"
	"github.com/quorate/quorate/protocol"
)

// txnOffsetCommit answers TxnOffsetCommit (key 28), v0 to v6.
//
//	v5  implicitly adds the offsets to the transaction (KIP-890)
func (a *transactionAPI) txnOffsetCommit(ctx context.Context, _ *Session, req *kmsg.TxnOffsetCommitRequest) (*kmsg.TxnOffsetCommitResponse, error) {
	partition := a.groups.PartitionFor(req.Group)
	if partition < 0 {
		return group.RefuseTxnOffsetCommit(req, protocol.CoordinatorNotAvailable), nil
	}
	guard, err := a.txns.Verify(ctx, txn.Member{
		TransactionalID: req.TransactionalID, ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch,
		Topic: group.OffsetsTopic, Partition: partition, Add: req.Version >= offsetsAdd,
	})
	// The client has the right group coordinator, so avoid a code that triggers another lookup.
	if err := unverified(err, protocol.CoordinatorLoadInProgress, req.Version >= offsetsKnowsAborts); err != nil {
		return group.RefuseTxnOffsetCommit(req, protocol.CodeOf(err)), nil
	}
	return a.groups.TxnOffsetCommit(ctx, req, guard), nil
}
