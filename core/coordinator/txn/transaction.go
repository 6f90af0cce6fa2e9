package txn

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The states of a transaction. The markers are written between the decision (prepareCommit or
// prepareAbort) and completion (completeCommit or completeAbort).
const (
	empty          = kmsg.TransactionStateEmpty
	ongoing        = kmsg.TransactionStateOngoing
	prepareCommit  = kmsg.TransactionStatePrepareCommit
	prepareAbort   = kmsg.TransactionStatePrepareAbort
	completeCommit = kmsg.TransactionStateCompleteCommit
	completeAbort  = kmsg.TransactionStateCompleteAbort
)

const (
	none = -1 // no producer id or epoch
	// lastEpoch is the last epoch that a producer gets. The next is reserved for markers.
	lastEpoch = math.MaxInt16 - 1
)

// topicPartition is a partition that a transaction has written to.
type topicPartition struct {
	topic     string
	partition int32
}

// transaction is the latest transaction of a transactional id, and its producer. It is a value
// whose partitions are never changed in place.
type transaction struct {
	producerID int64
	epoch      int16
	// formerEpoch is the epoch that the same producer had before, or none if another producer had
	// it. A producer that missed its new epoch retries with formerEpoch.
	formerEpoch int16
	formerID    int64 // the producer id before the epochs were exhausted, or none
	nextID      int64 // takes producerID's place when the transaction is complete, or none
	timeout     time.Duration
	state       kmsg.TransactionState
	// bumped is set if the decision began a new epoch (KIP-890), which a marker cannot share with
	// records of the same transaction.
	bumped           bool
	partitions       map[topicPartition]struct{}
	started, updated time.Time
}

func (x *transaction) decided() bool { return x.state == prepareCommit || x.state == prepareAbort }

func (x *transaction) ended() bool { return x.state == completeCommit || x.state == completeAbort }

func (x *transaction) commits() bool { return x.state == prepareCommit || x.state == completeCommit }

// initialized returns x for a producer that has just begun or recovered.
func (x transaction) initialized(now time.Time, timeout time.Duration) transaction {
	x.state, x.timeout, x.partitions, x.started, x.updated, x.bumped = empty, timeout, nil, time.Time{}, now, false
	return x
}

// with returns x with more partitions. Adding the first partitions begins a transaction.
func (x transaction) with(now time.Time, partitions []topicPartition) transaction {
	if x.state != ongoing {
		x.started, x.partitions = now, nil
	}
	all := make(map[topicPartition]struct{}, len(x.partitions)+len(partitions))
	maps.Copy(all, x.partitions)
	for _, p := range partitions {
		all[p] = struct{}{}
	}
	x.state, x.partitions, x.updated, x.bumped = ongoing, all, now, false
	return x
}

// decide returns x with its outcome.
func (x transaction) decide(now time.Time, commit bool) transaction {
	if x.state != ongoing { // an abort without an open transaction
		x.partitions, x.started = nil, now
	}
	x.state, x.updated = prepareAbort, now
	if commit {
		x.state = prepareCommit
	}
	return x
}

// bump returns x in the next epoch.
func (x transaction) bump() transaction {
	x.formerEpoch, x.epoch, x.bumped = x.epoch, x.epoch+1, true
	return x
}

// completed returns x after its markers were written.
func (x transaction) completed(now time.Time) transaction {
	commit := x.commits()
	x.state, x.partitions, x.updated = completeAbort, nil, now
	if commit {
		x.state = completeCommit
	}
	if x.nextID != none {
		x.formerID, x.producerID, x.epoch, x.nextID = x.producerID, x.nextID, 0, none
	}
	return x
}

// topics returns the partitions grouped by topic and sorted.
func (x *transaction) topics() []kmsg.TxnMetadataValueTopic {
	var topics []kmsg.TxnMetadataValueTopic
	for _, p := range sorted(x.partitions) {
		if n := len(topics); n == 0 || topics[n-1].Topic != p.topic {
			t := kmsg.NewTxnMetadataValueTopic()
			t.Topic = p.topic
			topics = append(topics, t)
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, p.partition)
	}
	return topics
}

func sorted(partitions map[topicPartition]struct{}) []topicPartition {
	return slices.SortedFunc(maps.Keys(partitions), compare)
}

func compare(a, b topicPartition) int {
	return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
}

// Versions of the records in __transaction_state. Value version 1 has tagged fields.
const (
	keyVersion   = 0
	valueVersion = 1
	// bumpingVersion is the transaction version of clients whose epoch grows with each
	// transaction.
	bumpingVersion = 2
	// formerEpochTag is a Quorate-specific tagged field of two big-endian bytes. Kafka forgets the
	// former epoch when the coordinator moves, and fences a producer that repeats its request.
	formerEpochTag = 10003
)

func key(id string) []byte {
	k := kmsg.NewTxnMetadataKey()
	k.Version, k.TransactionalID = keyVersion, id
	return k.AppendTo(nil)
}

// valueOf encodes the transaction as a record value.
func (x transaction) valueOf() []byte {
	v := kmsg.NewTxnMetadataValue()
	v.Version = valueVersion
	v.ProducerID, v.ProducerEpoch, v.PreviousProducerID, v.NextProducerID = x.producerID, x.epoch, x.formerID, x.nextID
	v.TimeoutMillis, v.State, v.Topics = int32(x.timeout.Milliseconds()), x.state, x.topics()
	v.LastUpdateTimestamp, v.StartTimestamp = millisOf(x.updated), millisOf(x.started)
	if x.bumped {
		v.ClientTransactionVersion = bumpingVersion
	}
	if x.formerEpoch != none {
		v.UnknownTags.Set(formerEpochTag, binary.BigEndian.AppendUint16(nil, uint16(x.formerEpoch)))
	}
	return v.AppendTo(nil)
}

func transactionOf(value []byte) (transaction, error) {
	v := kmsg.NewTxnMetadataValue()
	if err := v.ReadFrom(value); err != nil {
		return transaction{}, err
	}
	if v.State < empty || v.State > completeAbort {
		return transaction{}, fmt.Errorf("state %d", v.State)
	}
	x := transaction{
		producerID:  v.ProducerID,
		epoch:       v.ProducerEpoch,
		formerEpoch: none,
		formerID:    v.PreviousProducerID,
		nextID:      v.NextProducerID,
		timeout:     time.Duration(v.TimeoutMillis) * time.Millisecond,
		state:       v.State,
		bumped:      v.ClientTransactionVersion >= bumpingVersion,
		started:     timeOf(v.StartTimestamp),
		updated:     timeOf(v.LastUpdateTimestamp),
	}
	v.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == formerEpochTag && len(value) == 2 {
			x.formerEpoch = int16(binary.BigEndian.Uint16(value))
		}
	})
	for _, t := range v.Topics {
		for _, p := range t.Partitions {
			if x.partitions == nil {
				x.partitions = map[topicPartition]struct{}{}
			}
			x.partitions[topicPartition{t.Topic, p}] = struct{}{}
		}
	}
	return x, nil
}

func millisOf(t time.Time) int64 {
	if t.IsZero() {
		return -1
	}
	return t.UnixMilli()
}

func timeOf(millis int64) time.Time {
	if millis < 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis)
}
