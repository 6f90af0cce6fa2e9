package wal

import "testing"

func TestEvenlyLoadedPartitionsAreDueInTurns(t *testing.T) {
	const partitions, batch, size = 12, 16 << 10, 4 * WriteBackBytes
	withMember(t, func(t *testing.T, m *member) {
		q, dueAt := &m.c.writeBack, map[int64]int{}
		for i := range int32(partitions) {
			p := m.c.Join(Owner{TopicID: [16]byte{12: 77}, Partition: i}, "/data")
			for at := int64(0); at < size; at += batch {
				p.Grew(at, at+batch)
				for _, due := range q.take(nil) {
					q.begin(due)
					dueAt[at]++
				}
			}
		}
		equal(t, "sizes at which a partition is due", int64(len(dueAt)), partitions*size/WriteBackBytes)
	}, WithManualSteps())
}

func TestALogIsQueuedOnce(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.Grew(0, WriteBackBytes)
		m.Grew(WriteBackBytes, 3*WriteBackBytes)
		equal(t, "queued logs", len(m.c.writeBack.take(nil)), 1)
	}, WithManualSteps())
}
