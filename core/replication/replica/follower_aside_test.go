package replica

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/aside"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/view/storage"
	"github.com/quorate/quorate/protocol/record"
)

// withRoomFor lets a set-aside copy have so many batches of batchOf("a").
type withRoomFor struct {
	disk.FS
	batches int
}

func (f withRoomFor) Free(string) (int64, error) {
	return int64(1<<20 + f.batches*len(batchOf("a"))), nil
}

// offsetsAside returns the offsets that a reader gets from all entries.
func (p fixture) offsetsAside() (offsets []int64) {
	entries, err := p.m.aside.List()
	p.must(err)
	for _, e := range entries {
		for at := (&storage.Cursor{}); at != nil; {
			page, err := p.m.aside.Read(e, *at)
			p.must(err)
			for b := range record.Split(page.Batches) {
				if b.LeaderEpoch() == 1 && b.BaseOffset() >= page.Start {
					offsets = append(offsets, b.BaseOffset())
				}
			}
			at = page.Next
		}
	}
	slices.Sort(offsets)
	return slices.Compact(offsets)
}

// The log has three segments of three records. Its leader has lost some, and then writes others at their offsets.
func TestFollowerSetsAsideWithoutRoom(t *testing.T) {
	for name, tt := range map[string]struct {
		room        int
		leaderStart int64
		cuts        []int64
		from, end   int64 // of the records aside, and of the log
		refetches   bool
	}{
		"at a segment's base":          {0, 0, []int64{3}, 3, 3, false},
		"room for a segment's rest":    {2, 0, []int64{4}, 4, 4, false},
		"no room":                      {0, 0, []int64{4}, 4, 3, true},
		"in the first segment":         {0, 0, []int64{1}, 1, 0, true},
		"in the active segment":        {0, 0, []int64{8}, 8, 6, true},
		"a second cut in a linked one": {3, 4, []int64{4, 1}, 0, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			asFollower(t, func(t *testing.T, p fixture) {
				p.must(p.receive(p.response(9, 9)))
				p.m.aside = aside.New(withRoomFor{p.m.cfg.fs(), tt.room}, p.m.cfg.DataDir, slog.New(slog.DiscardHandler))
				for _, cut := range tt.cuts {
					resp := p.divergence(cut)
					resp.LogStartOffset = tt.leaderStart
					err := p.receive(resp)
					if errors.Is(err, errDiverged) && tt.refetches {
						p.setISR(2)
						err = p.receive(resp)
					}
					p.must(err)
				}
				p.wantOffsets(0, tt.end, tt.end)
				if risk := p.m.risks.Of(p.key.dirID()); (risk == election.Truncated) != tt.refetches || slices.Contains(p.State().ISR, 1) == tt.refetches {
					t.Errorf("the loss risk is %v with the ISR %v", risk, p.State().ISR)
				}
				p.elect(metadata.NoLeader, 2)
				p.must(p.receive(p.response(5, 0)))
				if got, want := p.offsetsAside(), []int64{0, 1, 2, 3, 4, 5, 6, 7, 8}[tt.from:]; !slices.Equal(got, want) {
					t.Errorf("aside: got %v, want %v", got, want)
				}
			}, "durability.sync", "os", "retention.ms", "-1", "segment.bytes", fmt.Sprint(3*len(batchOf("a"))))
		})
	}
}
