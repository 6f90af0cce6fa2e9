package metadata

// MayFollow reports whether further entries of one log can have turned earlier into i. It checks what no entry undoes:
// counters only grow, a broker epoch names one process, and a deleted topic leaves a tombstone.
func (i *Image) MayFollow(earlier *Image) bool {
	if i.NextBrokerEpoch < earlier.NextBrokerEpoch || i.NextProducerID < earlier.NextProducerID {
		return false
	}
	for was := range earlier.Brokers() {
		now, ok := i.Broker(was.ID)
		if !ok || now.Epoch > was.Epoch {
			continue
		}
		if now.Epoch < was.Epoch || now.Incarnation != was.Incarnation {
			return false
		}
	}
	traceable := earlier.hasAllTombstones() && i.hasAllTombstones()
	for was := range earlier.Topics() {
		if _, exists := i.TopicByID(was.ID); !exists {
			if traceable && !i.TopicDeleted(was.ID) {
				return false
			}
			continue
		}
		for n, p := range was.Partitions {
			if now := i.Partition(was.ID, int32(n)); now == nil || now.PartitionEpoch < p.PartitionEpoch {
				return false
			}
		}
	}
	return true
}
