package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

const (
	plainTopic  = "plain"  // on in-sync replicas, like ledgerTopic
	storedTopic = "stored" // on the database
)

var (
	// trimmed lists the partitions whose records are deleted now and then.
	trimmed        = []target{{plainTopic, 1}, {storedTopic, 1}}
	written        = append([]target{{plainTopic, 0}, {storedTopic, 0}}, trimmed...)
	ledgerTarget   = target{ledgerTopic, 0}
	groupTarget    = target{plainTopic, 0} // what the group reads
	sagaPartitions = append([]target{ledgerTarget}, written...)
)

// scribe is a client of a saga. It believes any broker that calls itself the leader, and tells the chronicle what was acknowledged.
type scribe struct {
	*client
	chronicle *chronicle
}

func (s *scribe) actors(ctx context.Context) (all []actor) {
	add := func(name string, pace time.Duration, step func(context.Context, *scribe) error) {
		own := &scribe{s.newClient(ctx, name), s.chronicle}
		all = append(all, actor{client: own.client, pace: pace, step: func(ctx context.Context) error { return step(ctx, own) }})
	}
	for _, m := range s.machines { // a broker that does not answer holds up only its own writers
		for _, name := range []string{plainTopic, storedTopic} {
			add(fmt.Sprint(name, " ", m.host), 700*time.Millisecond, func(ctx context.Context, s *scribe) error { return s.writeLed(ctx, m, name) })
		}
		add(fmt.Sprint("editor ", m.host), 2*time.Second, func(ctx context.Context, s *scribe) error { return s.setQuota(ctx, m) })
	}
	add("trimmer", 3*time.Second, func(ctx context.Context, s *scribe) error {
		return s.trim(ctx, oneOf(s.rand, s.machines...), oneOf(s.rand, trimmed...))
	})
	add("transactor", 500*time.Millisecond, func(ctx context.Context, s *scribe) error { return s.transact(ctx) })
	return all
}

func (s *scribe) createTopics(ctx context.Context) error {
	for _, t := range []struct {
		name, replication string
		partitions        int32
	}{{plainTopic, isr, partitions}, {storedTopic, databaseBackend, partitions}, {ledgerTopic, isr, 1}} {
		if _, err := s.describe(ctx, s.anyBroker(), t.name); err == nil {
			continue
		}
		if err := s.create(ctx, t.name, t.partitions, replicationSetting, t.replication); err != nil {
			return err
		}
	}
	_, err := s.findTransactionCoordinator(ctx, transactionID)
	return err
}

// leaderOf returns the machine that another one calls the leader.
func (s *scribe) leaderOf(ctx context.Context, asked *machine, t target) (*machine, error) {
	described, err := s.describe(ctx, int32(asked.host), t.topic)
	if err != nil {
		return nil, err
	}
	if described[t.partition].Leader < 0 {
		return nil, fmt.Errorf("%v has no leader", t)
	}
	return s.machines[described[t.partition].Leader-1], nil
}

// writeLed writes to the partitions of a topic that a broker believes it leads.
func (s *scribe) writeLed(ctx context.Context, m *machine, name string) error {
	described, err := s.describe(ctx, int32(m.host), name)
	for _, p := range described {
		if err == nil && p.Leader == int32(m.host) {
			_, err = s.write(ctx, m, target{name, p.Partition}, record.NewBuilder(), nil)
		}
	}
	return err
}

func (s *scribe) writeEverywhere(ctx context.Context) error {
	for _, t := range written {
		leader, err := s.leaderOf(ctx, oneOf(s.rand, s.machines...), t)
		if err != nil {
			return err
		}
		if _, err := s.write(ctx, leader, t, record.NewBuilder(), nil); err != nil {
			return err
		}
	}
	return nil
}

// write sends a new value once, with acks=all.
func (s *scribe) write(ctx context.Context, m *machine, to target, batch *record.Builder, transaction *string) (value string, err error) {
	asked := s.chronicle.ask(m, aRecord, to)
	batch.Add(time.Now().UnixMilli(), nil, []byte(asked.value))
	if asked.offset, err = s.send(ctx, m, to, batch, kmsg.ProduceRequest{TransactionID: transaction, Acks: -1}); err != nil {
		return "", err
	}
	s.chronicle.acknowledged(asked)
	return asked.value, nil
}

// send adds a batch to a request, and returns its offset. The chronicle does not learn of it.
func (s *scribe) send(ctx context.Context, m *machine, to target, batch *record.Builder, req kmsg.ProduceRequest) (int64, error) {
	req.TimeoutMillis = 1000
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: to.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: to.partition, Records: batch.Bytes()}}}}
	resp, err := call[*kmsg.ProduceResponse](ctx, s.client, int32(m.host), 12, &req)
	if err != nil {
		return 0, err
	}
	result := resp.Topics[0].Partitions[0]
	return result.BaseOffset, errorOf(result.ErrorCode)
}

// setQuota changes the metadata. Each change names a new user, so no later one can hide its loss.
func (s *scribe) setQuota(ctx context.Context, m *machine) error {
	asked := s.chronicle.ask(m, aQuota, target{})
	resp, err := call[*kmsg.AlterClientQuotasResponse](ctx, s.client, int32(m.host), 1, &kmsg.AlterClientQuotasRequest{
		Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &asked.value}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1 << 20}},
		}},
	})
	if err != nil {
		return err
	}
	if err := errorOf(resp.Entries[0].ErrorCode); err != nil {
		return err
	}
	s.chronicle.acknowledged(asked)
	return nil
}

// trim deletes all records of a partition, or all but the last few.
func (s *scribe) trim(ctx context.Context, via *machine, t target) error {
	m, err := s.leaderOf(ctx, via, t)
	if err != nil {
		return err
	}
	end, err := s.listOffset(ctx, int32(m.host), t, -1, latest)
	if err != nil {
		return err
	}
	asked := s.chronicle.askToDelete(m, t, max(0, end-s.rand.Int64N(3)))
	if err := s.deleteBefore(ctx, m, t, asked.offset); err != nil {
		return err
	}
	s.chronicle.acknowledged(asked)
	return nil
}

// deleteBefore deletes records. The chronicle does not learn of it.
func (s *scribe) deleteBefore(ctx context.Context, m *machine, t target, offset int64) error {
	resp, err := call[*kmsg.DeleteRecordsResponse](ctx, s.client, int32(m.host), 2, &kmsg.DeleteRecordsRequest{
		TimeoutMillis: 1000,
		Topics:        []kmsg.DeleteRecordsRequestTopic{{Topic: t.topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: t.partition, Offset: offset}}}},
	})
	if err != nil {
		return err
	}
	return errorOf(resp.Topics[0].Partitions[0].ErrorCode)
}

func (s *scribe) findTransactionCoordinator(ctx context.Context, id string) (int32, error) {
	found, err := call[*kmsg.FindCoordinatorResponse](ctx, s.client, s.anyBroker(), 3, &kmsg.FindCoordinatorRequest{CoordinatorKey: id, CoordinatorType: 1})
	return found.NodeID, cmp.Or(err, errorOf(found.ErrorCode))
}

// transact runs one transaction as a new producer. That never returns after a failure, so only the brokers can end its transaction.
func (s *scribe) transact(ctx context.Context) error {
	id := fmt.Sprint("t", s.rand.Uint32())
	coordinator, err := s.findTransactionCoordinator(ctx, id)
	if err != nil {
		return err
	}
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = &id, 2000
	producer, err := call[*kmsg.InitProducerIDResponse](ctx, s.client, coordinator, 5, req)
	if err := cmp.Or(err, errorOf(producer.ErrorCode)); err != nil {
		return err
	}
	leader, err := s.leaderOf(ctx, s.machines[coordinator-1], ledgerTarget)
	if err != nil {
		return err
	}
	batch := record.NewBuilder()
	batch.SetProducer(producer.ProducerID, producer.ProducerEpoch, 0)
	batch.SetTransactional()
	value, err := s.write(ctx, leader, ledgerTarget, batch, &id)
	if err != nil {
		return err
	}
	sleep.For(ctx, between(s.rand, 0, lease))
	s.chronicle.askToCommit(value)
	ended, err := call[*kmsg.EndTxnResponse](ctx, s.client, coordinator, 5, &kmsg.EndTxnRequest{
		TransactionalID: id, ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch, Commit: true,
	})
	return cmp.Or(err, errorOf(ended.ErrorCode))
}

// checkTransactions fails while a transaction is open, or if one is visible whose producer has not committed it.
func (s *scribe) checkTransactions(ctx context.Context) error {
	leader, err := s.leaderOf(ctx, oneOf(s.rand, s.machines...), ledgerTarget)
	if err != nil {
		return err
	}
	values, err := (&transactor{client: s.client}).readCommitted(ctx, int32(leader.host), 0)
	if err != nil {
		return &violation{transactionsEnd, anyPartition, fmt.Sprintf("%v cannot be read to its end: %v", ledgerTarget, err)}
	}
	if at := slices.IndexFunc(values, func(v string) bool { return !s.chronicle.mayBeCommitted(v) }); at >= 0 {
		return &violation{transactionsHold, anyPartition, fmt.Sprintf("%s is visible, although it was never committed", values[at])}
	}
	return nil
}

// commitLast commits the group's offset after the last record, whose value it adds as the metadata.
func (s *scribe) commitLast(ctx context.Context, via *machine) error {
	read, err := s.consume(ctx, via, groupTarget)
	if err != nil || len(read) == 0 {
		return err
	}
	coordinator, err := s.findCoordinator(ctx)
	if err != nil {
		return err
	}
	last := read[len(read)-1]
	resp, err := call[*kmsg.OffsetCommitResponse](ctx, s.client, coordinator, 9, &kmsg.OffsetCommitRequest{
		Group: group, Generation: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: groupTarget.topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{
			{Partition: groupTarget.partition, Offset: last.offset + 1, LeaderEpoch: last.epoch, Metadata: &last.value},
		}}},
	})
	if err != nil {
		return err
	}
	if err := errorOf(resp.Topics[0].Partitions[0].ErrorCode); err != nil {
		return err
	}
	s.trace.add(s.name, anyPartition, "commits the offset after %v", last)
	return nil
}

// fetchOffset returns the group's offset, which is negative if it has none.
func (s *scribe) fetchOffset(ctx context.Context) (committed kmsg.OffsetFetchResponseTopicPartition, _ error) {
	coordinator, err := s.findCoordinator(ctx)
	if err != nil {
		return committed, err
	}
	resp, err := call[*kmsg.OffsetFetchResponse](ctx, s.client, coordinator, 7, &kmsg.OffsetFetchRequest{
		Group: group, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: groupTarget.topic, Partitions: []int32{groupTarget.partition}}},
	})
	if err := cmp.Or(err, errorOf(resp.ErrorCode)); err != nil {
		return committed, err
	}
	committed = resp.Topics[0].Partitions[0]
	return committed, errorOf(committed.ErrorCode)
}

// checkOffset fails if the group would continue after a record that the cluster does not serve, and so skip others.
func (s *scribe) checkOffset(ctx context.Context) error {
	committed, err := s.fetchOffset(ctx)
	if err != nil || committed.Offset < 0 {
		return err
	}
	served, err := s.consume(ctx, oneOf(s.rand, s.machines...), groupTarget)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(served, func(e entry) bool { return e.offset == committed.Offset-1 && e.value == *committed.Metadata }) {
		return &violation{offsetsFitRecords, anyPartition, fmt.Sprintf("the group continues at offset %d of %v, after %s, which the cluster does not serve", committed.Offset, groupTarget, *committed.Metadata)}
	}
	return nil
}

// checkOffsetWithEpoch is like checkOffset, for a group that may have read records which were then lost with their nodes. Its
// consumer asks where its last leader epoch ends (KIP-320), and must then skip none of the records that have replaced them.
// It reads those and commits, so that a later episode begins with an offset that fits.
func (s *scribe) checkOffsetWithEpoch(ctx context.Context) error {
	committed, err := s.fetchOffset(ctx)
	if err != nil || committed.Offset < 0 {
		return err
	}
	leader, err := s.leaderOf(ctx, oneOf(s.rand, s.machines...), groupTarget)
	if err != nil {
		return err
	}
	resp, err := call[*kmsg.OffsetForLeaderEpochResponse](ctx, s.client, int32(leader.host), 4, &kmsg.OffsetForLeaderEpochRequest{
		ReplicaID: -1,
		Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: groupTarget.topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{
			{Partition: groupTarget.partition, CurrentLeaderEpoch: -1, LeaderEpoch: committed.LeaderEpoch},
		}}},
	})
	if err != nil {
		return err
	}
	ended := resp.Topics[0].Partitions[0]
	if err := errorOf(ended.ErrorCode); err != nil {
		return err
	}
	if ended.EndOffset < 0 || ended.EndOffset >= committed.Offset { // the consumer notices no loss
		return s.checkOffset(ctx)
	}
	served, err := s.consume(ctx, leader, groupTarget)
	if err != nil {
		return err
	}
	if at := slices.IndexFunc(served, func(e entry) bool { return e.offset < ended.EndOffset && e.epoch > committed.LeaderEpoch }); at >= 0 {
		return &violation{offsetsFitRecords, anyPartition, fmt.Sprintf("the group goes back to offset %d of %v, and still skips %v", ended.EndOffset, groupTarget, served[at])}
	}
	s.trace.add(s.name, anyPartition, "the group goes back from offset %d to %d", committed.Offset, ended.EndOffset)
	return s.commitLast(ctx, leader)
}

// checkServed fails unless the cluster serves all that it owes.
func (s *scribe) checkServed(ctx context.Context) error {
	m := oneOf(s.rand, s.machines...)
	owed := s.chronicle.owedBy(m)
	served := map[target][]entry{}
	for _, t := range sagaPartitions {
		var err error
		if served[t], err = s.consume(ctx, m, t); err != nil {
			return fmt.Errorf("read %v: %w", t, err)
		}
	}
	img, _ := m.site.image.Get()
	return s.chronicle.checkServed(owed, served, snapshotOf(img))
}

func (s *scribe) consume(ctx context.Context, via *machine, t target) (all []entry, _ error) {
	leader, err := s.leaderOf(ctx, via, t)
	if err != nil {
		return nil, err
	}
	start, err := s.listOffset(ctx, int32(leader.host), t, -1, earliest)
	if err != nil {
		return nil, err
	}
	end, err := s.listOffset(ctx, int32(leader.host), t, -1, latest)
	for position := start; err == nil && position < end; {
		fetched, err := s.fetchFrom(ctx, int32(leader.host), t, -1, position, readUncommitted)
		entries, damaged := decodeEntries(fetched.RecordBatches)
		if err := cmp.Or(err, errorOf(fetched.ErrorCode), damaged); err != nil {
			return nil, err
		}
		if len(entries) == 0 {
			return nil, refusal(protocol.OffsetNotAvailable)
		}
		all, position = append(all, entries...), entries[len(entries)-1].offset+1
	}
	return all, err
}

// checkReplicas fails until all disks have the records that the leaders serve, and no later ones. A replica may start after
// its leader only by records that a trim has named: a former leader carries a trim out even if it cannot acknowledge it.
func (s *scribe) checkReplicas(ctx context.Context) error {
	for _, t := range sagaPartitions {
		served, err := s.consume(ctx, oneOf(s.rand, s.machines...), t)
		if err != nil {
			return err
		}
		for _, m := range s.machines {
			own := slices.DeleteFunc(m.intactRecords(t.String()), func(e entry) bool { return len(served) > 0 && e.offset < served[0].offset })
			if err := compareLogs(s.chronicle.withoutTrimmed(served, own), own); err != nil {
				return &violation{replicasAgree, anyPartition, fmt.Sprintf("%v differs on its leader and on %v: %v", t, m, err)}
			}
		}
	}
	return nil
}
