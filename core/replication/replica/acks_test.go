package replica

import (
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/log"
)

// The commit log notifies its partitions one after another, so records can be durable well before their
// partition hears of it.
func TestSoleReplicaServesWhatItAcknowledged(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		slow, epoch := p.sibling(), p.State().LeaderEpoch
		slow.inSync.mu.Lock() // its notification waits for this lock, and delays all later ones
		defer slow.inSync.mu.Unlock()
		earlier, err := slow.log.AppendAsLeader(epoch, batchOf("a"), log.AppendOptions{})
		p.must(err)
		p.must(slow.log.Sync(t.Context(), earlier.End))

		a, err := p.Append(batchOf("a"), AcksLeader, AppendOptions{})
		p.must(err)
		p.must(p.log.Sync(t.Context(), a.End))
		p.must(p.AwaitAcks(t.Context(), a, AcksLeader))
		p.wantOffsets(0, 1, 1)
	}, "min.insync.replicas", "1")
}

func TestAppendsOfOneRequestAreSyncedTogether(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, first fixture) {
		last := first.sibling()
		wantDurable := func(after time.Duration, inFirst, inLast int64) {
			t.Helper()
			pass(after)
			if a, b := first.log.Durable(), last.log.Durable(); a != inFirst || b != inLast {
				t.Errorf("durable ends are %d and %d, want %d and %d", a, b, inFirst, inLast)
			}
		}
		_, err := first.Append(batchOf("a"), AcksLeader, AppendOptions{DeferSync: true})
		first.must(err)
		wantDurable(0, 0, 0)
		_, err = last.Append(batchOf("a"), AcksLeader, AppendOptions{})
		last.must(err)
		wantDurable(0, 1, 1)
		_, err = first.Append(batchOf("a"), AcksLeader, AppendOptions{DeferSync: true})
		first.must(err)
		first.m.StartDeferredSync()
		wantDurable(0, 2, 1)
	}, "min.insync.replicas", "1")
}
