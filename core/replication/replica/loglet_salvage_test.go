package replica

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/core/replication/loglet"
)

func TestSalvagedRecordsAreAnUncommittedTail(t *testing.T) {
	asCarried(t, func(t *testing.T, p fixture, c carried) {
		p.must(c.Salvage(append(leaderBatch(2, 1, "c"), leaderBatch(3, 1, "x", "y")...)))
		for range 2 {
			p.must(c.Salvage(leaderBatch(2, 1, "c")))
			p.must(c.Salvage(append(leaderBatch(3, 2, "d"), leaderBatch(4, 2, "z")...)))
		}
		for name, tt := range map[string]struct {
			batches []byte
			want    error
		}{
			"over committed records": {leaderBatch(0, 3, "!"), errOtherHistory},
			"in a repeated epoch":    {leaderBatch(4, 2, "!"), errOtherHistory},
			"over a later epoch":     {leaderBatch(3, 1, "!"), errSuperseded},
			"after a later epoch":    {leaderBatch(5, 1, "!"), errSuperseded},
			"after a gap":            {leaderBatch(6, 2, "!"), loglet.ErrIncomplete},
		} {
			if err := c.Salvage(tt.batches); !errors.Is(err, tt.want) {
				t.Errorf("%s: got %v, want %v", name, err, tt.want)
			}
		}
		p.wantValues("abcdz")
		if got := c.Copy(); got.LastEpoch != 2 || got.End != 5 || got.HighWatermark != 2 {
			t.Errorf("got %+v, want epoch 2, end 5 and high watermark 2", got)
		}

		// The majority returns, without the last record.
		p.must(commit(c, leaderBatch(2, 1, "c")))
		p.must(c.Cut(3, 2, false))
		p.must(commit(c, leaderBatch(3, 2, "d")))
		p.must(c.Cut(4, 3, false))
		p.wantValues("abcd")
	})
}
