package replica

import "testing"

// The commit log notifies its partitions one after another, so records can be durable well before their
// partition hears of it.
func TestSoleReplicaServesWhatItAcknowledged(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		slow, epoch := p.sibling(), p.State().LeaderEpoch
		slow.mu.Lock() // its notification waits for this lock, and delays all later ones
		defer slow.mu.Unlock()
		earlier, err := slow.log.AppendGuarded(epoch, batchOf("a"), nil)
		p.must(err)
		p.must(slow.log.Sync(t.Context(), earlier.End))

		a, err := p.Append(batchOf("a"), AcksLeader, AppendOptions{})
		p.must(err)
		p.must(p.log.Sync(t.Context(), a.End))
		p.must(p.AwaitAcks(t.Context(), a, AcksLeader))
		p.wantOffsets(0, 1, 1)
	}, "min.insync.replicas", "1")
}
