package replica

import (
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

func TestEpochEnd(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		p.write(batchOf("a"))
		p.elect(2)
		_, _, err := p.EpochEnd(-1, 0)
		wantCode(t, err, protocol.NotLeaderOrFollower)
		p.elect(1)
		p.write(batchOf("b"))
		for asked, want := range []EpochEnd{{0, 1}, {0, 1}, {2, 2}, {-1, -1}} {
			if epoch, end, err := p.EpochEnd(2, int32(asked)); err != nil || (EpochEnd{epoch, end}) != want {
				t.Errorf("epoch %d: got %d and %d, %v; want %v", asked, epoch, end, err, want)
			}
		}
	})
}

func TestDivergenceAtTheLogStart(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		p.write(batchOf("a"))
		p.elect(metadata.NoLeader, 1)
		p.write(batchOf("b"))
		p.elect(metadata.NoLeader, 1)
		_, err := p.DeleteRecords(t.Context(), 1)
		p.must(err)
		// Epoch 0 is deleted, epoch 2 has offset 1, epoch 3 has no records here, and epoch 9 is unknown.
		for epoch, want := range map[int32]bool{0: false, 3: true, 9: false} {
			r := readAt(1)
			r.LastFetchedEpoch = epoch
			if got := p.diverging(p.leadership.Load(), r); (got != nil) != want {
				t.Errorf("last fetched epoch %d: diverging is %v", epoch, got)
			}
		}
	})
}
