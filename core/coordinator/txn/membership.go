package txn

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
)

// Member is a partition that a producer writes to in its transaction.
type Member struct {
	TransactionalID string
	ProducerID      int64
	ProducerEpoch   int16
	Topic           string
	Partition       int32
	// Add makes the partition part of the transaction (KIP-890). Otherwise the producer must
	// already have added it.
	Add bool
}

// verifyTimeout bounds Verify. It is short because the producer's connection is not read
// meanwhile, and its records hold memory that other producers may need; the client asks again.
const verifyTimeout = 2 * time.Second

// Verify asks the producer's coordinator, local or remote, whether a partition is part of its
// transaction, and returns the guard to append with. Errors are those of AddPartitionsToTxn.
func (c *Coordinator) Verify(ctx context.Context, m Member) (replica.TransactionGuard, error) {
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	waiting, stop := context.WithTimeout(ctx, c.cfg.EndWait)
	defer stop()
	for pause := time.Millisecond; ; pause *= 2 {
		began := time.Now() // per attempt: the previous transaction's marker may arrive during the wait
		code, err := c.verify(ctx, m)
		switch {
		case err != nil:
			return replica.TransactionGuard{}, err
		case code == protocol.None:
			return replica.TransactionGuard{Verified: began, Bumped: m.Add}, nil
		case code == protocol.UnknownTopicOrPartition:
			return replica.TransactionGuard{}, protocol.Errorf(protocol.CoordinatorNotAvailable, "the coordinator of %q does not know %s-%d yet", m.TransactionalID, m.Topic, m.Partition)
		case code != protocol.ConcurrentTransactions:
			return replica.TransactionGuard{}, protocol.Errorf(code, "%s-%d is not part of the transaction of %q", m.Topic, m.Partition, m.TransactionalID)
		}
		if !sleep.For(waiting, pause) {
			return replica.TransactionGuard{}, protocol.Errorf(code, "the last transaction of %q is not complete", m.TransactionalID)
		}
	}
}

func (c *Coordinator) verify(ctx context.Context, m Member) (protocol.ErrorCode, error) {
	leader, _, ok := c.images.Current().LeaderFor(StateTopic, c.PartitionFor(m.TransactionalID))
	if !ok || leader < 0 {
		return 0, protocol.Errorf(protocol.CoordinatorNotAvailable, "%s has no leader for %q", StateTopic, m.TransactionalID)
	}
	req := m.request()
	var resp *kmsg.AddPartitionsToTxnResponse
	if leader == c.cfg.BrokerID {
		resp = c.AddPartitionsToTxn(ctx, req)
	} else {
		answered, err := c.peers.Request(ctx, leader, interbroker.LaneTxn, req)
		if err != nil {
			return 0, protocol.Errorf(protocol.CoordinatorNotAvailable, "ask the coordinator of %q: %v", m.TransactionalID, err)
		}
		resp, _ = answered.(*kmsg.AddPartitionsToTxnResponse)
	}
	if resp.ErrorCode != 0 {
		return protocol.ErrorCode(resp.ErrorCode), nil
	}
	for _, x := range resp.Transactions {
		for _, t := range x.Topics {
			for _, p := range t.Partitions {
				return protocol.ErrorCode(p.ErrorCode), nil
			}
		}
	}
	return 0, protocol.Errorf(protocol.CoordinatorNotAvailable, "the coordinator of %q has not answered for %s-%d", m.TransactionalID, m.Topic, m.Partition)
}

// request builds the inter-broker form of AddPartitionsToTxn.
func (m Member) request() *kmsg.AddPartitionsToTxnRequest {
	t := kmsg.NewAddPartitionsToTxnRequestTransactionTopic()
	t.Topic, t.Partitions = m.Topic, []int32{m.Partition}
	x := kmsg.NewAddPartitionsToTxnRequestTransaction()
	x.TransactionalID, x.ProducerID, x.ProducerEpoch = m.TransactionalID, m.ProducerID, m.ProducerEpoch
	x.VerifyOnly, x.Topics = !m.Add, []kmsg.AddPartitionsToTxnRequestTransactionTopic{t}
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Version, req.Transactions = brokersAdd, append(req.Transactions, x)
	return req
}
