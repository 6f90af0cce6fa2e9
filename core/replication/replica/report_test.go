package replica

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

func TestFailedReportIsRepeatedAndItsResponseApplied(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		var reports atomic.Int32
		p.m.following.peers = peerFunc(func(context.Context, string, *kmsg.FetchRequest) (*kmsg.FetchResponse, error) {
			if reports.Add(1) == 1 {
				return nil, errCut
			}
			return wholeResponse(p.response(0, 1)), nil
		})
		f, woken := p.inSync.follower.fetcher.Load(), p.watchdog(false)
		f.asking.Store(true)
		p.background(func(ctx context.Context) error { f.runReports(ctx); return nil })
		p.must(p.receive(p.response(1, 0)))
		p.wantOffsets(0, 1, 1)
		if woken := woken(); reports.Load() != 2 || !woken {
			t.Errorf("%d reports, consumer woken: %v; want 2 and true", reports.Load(), woken)
		}
	})
}

func TestReportCommitsNothingOnALogThatMayHaveDiverged(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		p.must(p.receive(p.response(1, 0)))
		pos, diverged, refused := p.position(), p.divergence(0), p.response(0, 1)
		diverged.HighWatermark, refused.ErrorCode = 1, int16(protocol.OffsetOutOfRange)
		p.inSync.follower.learnHighWatermark(pos, diverged)
		p.inSync.follower.learnHighWatermark(pos, refused)
		p.elect(metadata.NoLeader, 2)
		p.inSync.follower.learnHighWatermark(pos, p.response(0, 1))
		p.wantOffsets(0, 0, 1)
	})
}

// A leader does not repeat a high watermark that the follower says it knows.
func TestReportLeavesADisputeToTheFetch(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		p.must(p.receive(p.response(1, 0)))
		p.m.risks.NoteDispute(p.key.dirID(), true)
		p.elect(metadata.NoLeader, 2)
		p.inSync.follower.learnHighWatermark(p.position(), p.response(0, 1))
		if pos := p.position(); !pos.unsettled || pos.known != -1 {
			t.Errorf("the next fetch is from %+v, want it to ask for the high watermark immediately", pos)
		}
	})
}

func TestReportCommitsRecordsButReturnsNone(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		p.write(batchOf("a"), batchOf("b"))
		if sizes, took := p.poll(0, 0, fetchOf(2, 2, 1, 1)); sizes[0] != 0 || took != 0 {
			t.Errorf("got %d bytes after %v, want none immediately", sizes[0], took)
		}
		p.wantOffsets(0, 1, 2)
	})
}
