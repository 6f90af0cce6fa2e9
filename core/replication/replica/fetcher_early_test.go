package replica

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

const testDepth = 3

// distantLeader lets a test answer each fetch. It answers no report.
type distantLeader struct {
	fixture
	waiting, reports chan *kmsg.FetchRequest
	answers          chan *kmsg.FetchResponse
}

func (distantLeader) Pace(int32) interbroker.Pace {
	return interbroker.Pace{Depth: testDepth, Gap: time.Millisecond}
}

func (l distantLeader) StartFetch(_ context.Context, _ int32, lane string, req *kmsg.FetchRequest, _ []byte) (interbroker.StartedFetch, error) {
	requests, answers := l.waiting, l.answers
	if lane == laneReports {
		requests, answers = l.reports, nil
	}
	requests <- req
	return func(ctx context.Context) (*kmsg.FetchResponse, []byte, error) {
		select {
		case resp := <-answers:
			return resp, nil, nil
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		}
	}, nil
}

func (l distantLeader) Fetch(ctx context.Context, broker int32, lane string, req *kmsg.FetchRequest, _ []byte) (*kmsg.FetchResponse, []byte, error) {
	await, _ := l.StartFetch(ctx, broker, lane, req, nil)
	return await(ctx)
}

// answer answers the oldest fetch.
func (l distantLeader) answer(part *kmsg.FetchResponseTopicPartition) (wasEarly bool) {
	req, resp := <-l.waiting, wholeResponse(part)
	resp.SessionID = 7
	l.answers <- resp
	pass(10 * time.Millisecond)
	return req.UnknownTags.Len() > 0
}

// withDistantLeader runs f once the follower has one record.
func withDistantLeader(t *testing.T, f func(*testing.T, distantLeader), configs ...string) {
	asFollower(t, func(t *testing.T, p fixture) {
		l := distantLeader{p, make(chan *kmsg.FetchRequest, 100), make(chan *kmsg.FetchRequest, 100), make(chan *kmsg.FetchResponse)}
		p.m.following.peers = l
		fetcher := p.inSync.follower.fetcher.Load()
		p.background(func(ctx context.Context) error { fetcher.run(ctx); return nil })
		l.answer(p.response(1, 0))
		f(t, l)
	}, configs...)
}

func TestFetchesAndReportsOverlapWhileRecordsFlow(t *testing.T) {
	for _, mode := range []string{"always", "interval"} {
		withDistantLeader(t, func(t *testing.T, l distantLeader) {
			before := len(l.reports)
			for n := 1; n <= 5; n++ {
				if early := l.answer(l.response(1, 1)); !early || len(l.waiting) != testDepth || len(l.reports) != before+n {
					t.Fatalf("%s, record %d: early %t, %d fetches, %d reports", mode, n, early, len(l.waiting), len(l.reports)-before)
				}
			}
			l.wantOffsets(0, 1, 6)
		}, "durability.sync", mode)
	}
}

// idle answers fetches without records until an ordinary one is answered, and returns the number of early ones.
func (l distantLeader) idle() (early int) {
	for l.answer(l.response(0, 1)) {
		early++
	}
	return early
}

// A starved CPU makes leaders look distant, so empty fetches would keep an overloaded cluster overloaded.
func TestEarlyFetchesFollowTheRecords(t *testing.T) {
	const afterRecords = 2*testDepth - 1 // an empty window, and the fetches that were sent during it
	for name, tt := range map[string]struct {
		lull           time.Duration
		batches, early int
	}{
		"a single record":     {lull: 200 * time.Millisecond, batches: 1},
		"a record right away": {batches: 1, early: afterRecords},
		"a slow, large reply": {lull: 200 * time.Millisecond, batches: bulkBytes / record.HeaderSize, early: afterRecords},
	} {
		withDistantLeader(t, func(t *testing.T, l distantLeader) {
			if early := l.idle(); early != afterRecords || len(l.waiting) != 1 {
				t.Fatalf("got %d early fetches after the last record, and %d waiting; want %d and 1", early, len(l.waiting), afterRecords)
			}
			pass(tt.lull)
			l.answer(l.response(int64(tt.batches), 1))
			if early := l.idle(); early != tt.early {
				t.Errorf("%s: got %d early fetches, want %d", name, early, tt.early)
			}
		})
	}
}

func TestEarlyResponsesAreOnlyAppended(t *testing.T) {
	type part = kmsg.FetchResponseTopicPartition
	for name, change := range map[string]func(distantLeader, *part){
		"a gap": func(_ distantLeader, p *part) { record.Batch(p.RecordBatches).SetBaseOffset(2) },
		"an error": func(_ distantLeader, p *part) {
			*p = part{ErrorCode: int16(protocol.OffsetOutOfRange), LogStartOffset: 9}
		},
		"a divergence": func(l distantLeader, p *part) { *p = *l.divergence(0) },
		"a new epoch": func(l distantLeader, p *part) {
			l.elect(metadata.NoLeader, 2)
			p.RecordBatches = nil
		},
	} {
		withDistantLeader(t, func(t *testing.T, l distantLeader) {
			first, later := l.response(1, 1), l.response(1, 1)
			change(l, first)
			l.answer(first)
			for range testDepth - 1 {
				l.answer(later)
			}
			if s := l.State(); s.End != 1 || s.HighWatermark != 0 || l.answer(l.response(1, 0)) || l.answer(l.response(1, 0)) == (name == "a gap") {
				t.Errorf("after %s: got %+v, want an unchanged log, one ordinary fetch, and early ones unless more gaps may follow", name, s)
			}
		}, "cleanup.policy", "compact")
	}
}

func TestRecordsOnTheirWayAreNeitherRepeatedNorCommitted(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		p.write(batchOf("a"), batchOf("b"))
		r := fetchOf(2, 2, 0, 0)
		r.Sent = 1
		if sizes, _ := p.poll(1, 1<<20, r); sizes[0] != len(batchOf("b")) {
			t.Errorf("got %d bytes, want one batch", sizes[0])
		}
		p.wantOffsets(0, 0, 2)
	})
}
