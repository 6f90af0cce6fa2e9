package replica

import (
	"github.com/quorate/quorate/core/cluster/metadata/trie"
)

// OpenTransaction is a transaction that has records in a partition, but no marker.
type OpenTransaction struct {
	Topic                  string
	Partition, LeaderEpoch int32
	ProducerID             int64
	ProducerEpoch          int16
	CoordinatorEpoch       int32 // of the producer's last marker, or -1
	First                  int64 // the offset of its first record
}

// OpenTransactions returns the transactions that wait for a marker from this cluster's coordinators, in the partitions that
// this broker leads. It leaves out mirrors and topics that are being restored, whose markers come with their records,
// and damaged logs, in which a repair may uncover the marker.
func (m *Manager) OpenTransactions() (all []OpenTransaction) {
	for key, p := range trie.All(m.partitions.current()) {
		l := p.leadership.Load()
		if l == nil || !l.mine || l.withheld || l.mirrored || p.failure.Load() != nil {
			continue
		}
		if p.log.OpenTransactions() == 0 || p.log.NeedsRepair() {
			continue
		}
		for _, producer := range p.log.Producers() {
			if producer.CurrentTxnFirst < 0 {
				continue
			}
			all = append(all, OpenTransaction{
				Topic: p.topic, Partition: key.partition, LeaderEpoch: l.epoch, First: producer.CurrentTxnFirst,
				ProducerID: producer.ID, ProducerEpoch: producer.Epoch, CoordinatorEpoch: producer.CoordinatorEpoch,
			})
		}
	}
	return all
}
