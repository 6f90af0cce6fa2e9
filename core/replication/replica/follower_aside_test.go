package replica

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/quarantine"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// withRoomFor lets a set-aside copy have so many batches of batchOf("a").
type withRoomFor struct {
	disk.FS
	batches int
}

func (f withRoomFor) Free(string) (int64, error) {
	return int64(1<<20 + f.batches*len(batchOf("a"))), nil
}

// offsetsAside returns the offsets of a leader epoch that a reader gets from all entries.
func offsetsAside(t *testing.T, m *Manager, epoch int32) (offsets []int64) {
	entries, err := m.aside.List()
	must.NoError(t, err)
	for _, e := range entries {
		for at := (&adminrpc.Cursor{}); at != nil; {
			page, err := m.aside.Read(e, *at)
			must.NoError(t, err)
			for b := range record.Split(page.Batches) {
				if b.LeaderEpoch() == epoch && b.BaseOffset() >= page.Start {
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
				p.m.aside = quarantine.New(withRoomFor{p.m.cfg.fs(), tt.room}, p.m.cfg.DataDir, slog.New(slog.DiscardHandler))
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
				if got, want := offsetsAside(t, p.m, 1), []int64{0, 1, 2, 3, 4, 5, 6, 7, 8}[tt.from:]; !slices.Equal(got, want) {
					t.Errorf("aside: got %v, want %v", got, want)
				}
			}, "durability.sync", "os", "retention.ms", "-1", "segment.bytes", fmt.Sprint(3*len(batchOf("a"))))
		})
	}
}

// The operator makes room and restarts a follower that has linked its segments, but has not left the ISR yet.
func TestLinksOutliveTheFollowersMemory(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		p.must(p.receive(p.response(9, 9)))
		roomy := p.m.aside
		p.m.aside = quarantine.New(withRoomFor{p.m.cfg.fs(), 0}, p.m.cfg.DataDir, slog.New(slog.DiscardHandler))
		if err := p.receive(p.divergence(4)); !errors.Is(err, errDiverged) {
			t.Fatalf("got %v, want to wait for the ISR", err)
		}
		p.m.aside = roomy
		p.discarder.rescue = rescue{} // the dispute is on disk
		p.setISR(2)
		p.must(p.receive(p.divergence(4)))
		p.elect(metadata.NoLeader, 2)
		p.must(p.receive(p.response(5, 0)))
		wantAside(t, p.m, p.topic+"[3 4 5]", p.topic+"[4 5 6 7 8]") // the first page of each
	}, "durability.sync", "os", "retention.ms", "-1", "segment.bytes", fmt.Sprint(3*len(batchOf("a"))))
}

func TestAnotherProgramsLinkCostsNoRecords(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		p.must(p.receive(p.response(3, 1)))
		p.must(p.log.Sync(t.Context(), 3))
		p.must(os.Link(logfile.Name(p.dir, 0, logfile.LogSuffix), filepath.Join(p.m.cfg.DataDir, "link")))
		p.must(p.receive(p.divergence(2)))
		p.wantOffsets(0, 1, 2)
	}, "durability.sync", "os")
}
