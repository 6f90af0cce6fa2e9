package api

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/protocol"
)

func (c access) initProducerID(req *kmsg.InitProducerIDRequest) error {
	switch {
	case req.TransactionalID != nil:
		return c.require(acl.Write, txnNamed(*req.TransactionalID))
	case c.policy.AllowsSome(c.img.ACLs(), c.client, acl.Write, acl.Topic):
		return nil
	}
	return c.require(acl.IdempotentWrite, acl.TheCluster)
}

// firstBrokerAddPartitions is the first version of AddPartitionsToTxn that only brokers send.
const firstBrokerAddPartitions = 4

// addPartitionsToTxn lets a request through only if every partition may be added.
func (c access) addPartitionsToTxn(req *kmsg.AddPartitionsToTxnRequest, next func() *kmsg.AddPartitionsToTxnResponse) *kmsg.AddPartitionsToTxnResponse {
	if req.Version >= firstBrokerAddPartitions {
		if c.denies(acl.ClusterAction, acl.TheCluster) {
			return &kmsg.AddPartitionsToTxnResponse{ErrorCode: int16(protocol.ClusterAuthorizationFailed)}
		}
		return next()
	}
	deniesID := c.denies(acl.Write, txnNamed(req.TransactionalID))
	deniesTopic := func(t kmsg.AddPartitionsToTxnRequestTopic) bool {
		return settings.IsInternalTopic(t.Topic) || c.denies(acl.Write, topicNamed(t.Topic))
	}
	if !deniesID && !slices.ContainsFunc(req.Topics, deniesTopic) {
		return next()
	}
	resp := kmsg.NewPtrAddPartitionsToTxnResponse()
	for _, t := range req.Topics {
		code := int16(protocol.OperationNotAttempted)
		if deniesID {
			code = txnDenied
		} else if deniesTopic(t) {
			code = topicDenied
		}
		out := kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: p, ErrorCode: code})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func (c access) addOffsetsToTxn(req *kmsg.AddOffsetsToTxnRequest) error {
	return cmp.Or(c.require(acl.Write, txnNamed(req.TransactionalID)), c.require(acl.Read, groupNamed(req.Group)))
}

func (c access) endTxn(req *kmsg.EndTxnRequest) error {
	return c.require(acl.Write, txnNamed(req.TransactionalID))
}

func (c access) writeTxnMarkers(*kmsg.WriteTxnMarkersRequest) error {
	if c.may(acl.ClusterAction, acl.TheCluster) {
		return nil
	}
	return c.require(acl.Alter, acl.TheCluster)
}

func (c access) txnOffsetCommit(req *kmsg.TxnOffsetCommitRequest, next func() *kmsg.TxnOffsetCommitResponse) *kmsg.TxnOffsetCommitResponse {
	if err := cmp.Or(c.require(acl.Write, txnNamed(req.TransactionalID)), c.require(acl.Read, groupNamed(req.Group))); err != nil {
		return group.RefuseTxnOffsetCommit(req, protocol.CodeOf(err))
	}
	resp, denied := without(&req.Topics, next, func(t kmsg.TxnOffsetCommitRequestTopic) bool { return c.denies(acl.Read, topicNamed(t.Topic)) })
	refused := group.RefuseTxnOffsetCommit(&kmsg.TxnOffsetCommitRequest{Version: req.Version, Topics: denied}, protocol.TopicAuthorizationFailed)
	resp.Topics = append(resp.Topics, refused.Topics...)
	return resp
}

func (c access) describeTransactions(req *kmsg.DescribeTransactionsRequest, next func() *kmsg.DescribeTransactionsResponse) *kmsg.DescribeTransactionsResponse {
	resp, denied := without(&req.TransactionalIDs, next, func(id string) bool { return c.denies(acl.Describe, txnNamed(id)) })
	for i := range resp.TransactionStates {
		state := &resp.TransactionStates[i]
		state.Topics = slices.DeleteFunc(state.Topics, func(t kmsg.DescribeTransactionsResponseTransactionStateTopic) bool { return c.hides(t.Topic) })
	}
	for _, id := range denied {
		resp.TransactionStates = append(resp.TransactionStates, kmsg.DescribeTransactionsResponseTransactionState{TransactionalID: id, ErrorCode: txnDenied})
	}
	return resp
}

func (c access) listTransactions(req *kmsg.ListTransactionsRequest, next func() *kmsg.ListTransactionsResponse) *kmsg.ListTransactionsResponse {
	resp := next()
	resp.TransactionStates = slices.DeleteFunc(resp.TransactionStates, func(t kmsg.ListTransactionsResponseTransactionState) bool {
		return !c.may(acl.Describe, txnNamed(t.TransactionalID))
	})
	return resp
}
