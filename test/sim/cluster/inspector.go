package cluster

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path/filepath"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// laterTopic is created after the disks were copied.
const laterTopic = "later"

// inspector checks what a mishap has left.
type inspector struct {
	*client
	sent int
}

// served fails until every partition takes a write, and returns all records up to it.
func (in *inspector) served(ctx context.Context) error {
	broker := in.anyBroker()
	described, err := in.describe(ctx, broker, topic)
	for _, p := range described {
		err = cmp.Or(err, in.serves(ctx, p.Partition, p.Leader, p.LeaderEpoch))
	}
	if err != nil {
		return &violation{othersServe, anyPartition, fmt.Sprintf("through broker %d: %v", broker, err)}
	}
	return nil
}

func (in *inspector) serves(ctx context.Context, partition, leader, epoch int32) error {
	if leader < 0 {
		return refusal(protocol.LeaderNotAvailable)
	}
	in.sent++
	value := fmt.Sprint("i-", in.sent)
	offset, err := in.produce(ctx, leader, target{topic, partition}, -1, record.NewBuilder(), value)
	if err != nil {
		return err
	}
	in.history.promised(acknowledgedIsDurable, partition, offset, value)
	reader := &consumer{client: in.client, partition: partition, leader: leader, epoch: epoch}
	for before := int64(-1); reader.position <= offset; {
		if before == reader.position {
			return fmt.Errorf("broker %d returns nothing at offset %d of partition %d", leader, before, partition)
		}
		before = reader.position
		if err := reader.fetch(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (in *inspector) addTopic(ctx context.Context) error {
	if err := in.create(ctx, laterTopic, 1, replicationSetting, isr, "durability.sync", "always"); err != nil && !refused(err, protocol.TopicAlreadyExists) {
		return err
	}
	t, _ := in.auditor.newest().Topic(laterTopic)
	_, err := in.produce(ctx, max(1, t.Partitions[0].Leader), target{laterTopic, 0}, -1, record.NewBuilder(), "later")
	return err
}

// survivor is a batch of acknowledged records that some disk still has.
type survivor struct {
	target
	record.Batch
}

func (s survivor) String() string {
	return fmt.Sprintf("offset %d of %v in epoch %d", s.BaseOffset(), s.target, s.LeaderEpoch())
}

func (in *inspector) survivors() []survivor {
	left := in.survivorsInLoglets()
	for _, m := range in.machines {
		for _, t := range []target{{topic, 0}, {topic, 1}, {laterTopic, 0}} {
			batches, _ := m.drive.batches(filepath.Join(dataDir, t.String())) // what cannot be read has not survived
			for b, err := range record.Split(batches) {
				entries, damaged := decodeEntries(b)
				if err != nil || damaged != nil {
					break
				}
				if t.topic == laterTopic || in.history.hasPromised(t.partition, entries[0]) {
					left = append(left, survivor{t, b})
				}
			}
		}
	}
	return left
}

// checkKept verifies that each batch is still in some partition, a backend's log or the store, or is set aside.
func (in *inspector) checkKept(left []survivor) {
	if s, ok := in.firstLost(left); ok {
		in.history.abort(&violation{survivorsAreKept, s.traced(), fmt.Sprintf("no disk has %v any more", s)})
	}
}

// retriedIn reports whether files have a retry of the batch at the same offset, from a later epoch. It was then the retry that
// was acknowledged.
func (s survivor) retriedIn(files []byte) bool {
	own, _ := decodeEntries(s.Batch) // survivors has checked it
	for offset := s.Batch[:8]; ; files = files[1:] {
		at := bytes.Index(files, offset)
		if at < 0 {
			return false
		}
		files = files[at:]
		if b, _, err := record.Next(files); err == nil && b.LeaderEpoch() > s.LeaderEpoch() {
			if other, _ := decodeEntries(b); len(other) > 0 && other[0].value == own[0].value {
				return true
			}
		}
	}
}
