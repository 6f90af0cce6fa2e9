package api

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/coordinator/txn"
)

// transactionAPI serves idempotent and transactional producers.
type transactionAPI struct {
	groups         *group.Coordinator
	txns           *txn.Coordinator
	markers        *txn.Markers
	creator        *topicCreator
	requestTimeout time.Duration
}

func (a *transactionAPI) entries(p *pipeline) []entry {
	return []entry{
		{kmsg.InitProducerID, 0, 5, clients, handle(p, a.initProducerID)},
		{kmsg.AddPartitionsToTxn, 0, 5, both, handleAtOnce(p, a.addPartitionsToTxn)},
		{kmsg.AddOffsetsToTxn, 0, 4, clients, handle(p, a.addOffsetsToTxn)},
		{kmsg.EndTxn, 0, 5, clients, handle(p, a.endTxn)},
		{kmsg.WriteTxnMarkers, 1, 2, both, handleAtOnce(p, a.writeTxnMarkers)},
		{kmsg.TxnOffsetCommit, 0, 6, clients, handle(p, a.txnOffsetCommit)},
		{kmsg.DescribeTransactions, 0, 0, clients, handle(p, a.describeTransactions)},
		{kmsg.ListTransactions, 0, 2, clients, handle(p, a.listTransactions)},
	}
}
