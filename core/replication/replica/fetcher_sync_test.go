package replica

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol/record"
)

func TestNextFetchWaitsBrieflyForTheDisk(t *testing.T) {
	const syncTime = time.Millisecond
	for _, tt := range []struct {
		name     string
		bytes    int
		mode     string
		syncTime time.Duration
		wantWait time.Duration
	}{
		{"small response", 100, "always", syncTime, syncTime},
		{"largest small response", smallResponseBytes, "always", syncTime, syncTime},
		{"large response", smallResponseBytes + 1, "always", syncTime, 0},
		{"slow disk", 100, "always", time.Second, maxSyncWait},
		{"acknowledged before the sync", 100, "interval", syncTime, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			asFollower(t, func(t *testing.T, p fixture) {
				first := p.response(0, 0)
				first.RecordBatches = batchOfSize(t, tt.bytes)
				record.Batch(first.RecordBatches).SetLeaderEpoch(1)

				var mu sync.Mutex
				var fetches []time.Duration
				began := time.Now()
				p.m.following.peers = peerFunc(func(ctx context.Context, lane string, _ *kmsg.FetchRequest) (*kmsg.FetchResponse, error) {
					if lane == laneReports {
						return &kmsg.FetchResponse{}, nil
					}
					mu.Lock()
					fetches = append(fetches, time.Since(began))
					n := len(fetches)
					mu.Unlock()
					if n == 1 {
						return wholeResponse(first), nil
					}
					<-ctx.Done()
					return nil, ctx.Err()
				})
				time.AfterFunc(tt.syncTime, p.m.cfg.FS.(*faultFS).hold())
				f := p.inSync.follower.fetcher.Load()
				p.background(func(ctx context.Context) error { f.run(ctx); return nil })
				pass(tt.syncTime + time.Millisecond)

				mu.Lock()
				defer mu.Unlock()
				if got, want := fmt.Sprint(fetches), fmt.Sprint([]time.Duration{0, tt.wantWait}); got != want || p.log.End() != 1 {
					t.Errorf("fetched %d records at %s, want 1 at %s", p.log.End(), got, want)
				}
			}, "durability.sync", tt.mode)
		})
	}
}

// A response without new records must not wait for an earlier, larger one.
func TestEmptyResponseWaitsForNothing(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		defer p.m.cfg.FS.(*faultFS).hold()()
		p.must(p.receive(p.response(1, 0)))
		began := time.Now()
		newFetcher(p.m.following, 2).apply(map[*followerRole]position{&p.inSync.follower: p.position()}, wholeResponse(p.response(0, 0))).awaitDurable(t.Context())
		if waited := time.Since(began); waited != 0 {
			t.Errorf("waited for %v", waited)
		}
	})
}

func batchOfSize(t *testing.T, size int) []byte {
	t.Helper()
	overhead := len(batchOf(strings.Repeat("x", size))) - size
	for n := size - overhead; n < size; n++ { // shorter values may have shorter length fields
		if b := batchOf(strings.Repeat("x", n)); len(b) == size {
			return b
		}
	}
	t.Fatalf("no batch has %d bytes", size)
	return nil
}
