package replica

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestBackoffDoublesUpToItsLimit(t *testing.T) {
	cfg := Config{BackoffMin: 2, BackoffMax: 100}
	for failures, most := range map[int]time.Duration{1: 2, 2: 4, 6: 64, 7: 100, 1000: 100} {
		for range 100 {
			if got := cfg.backoff(failures); got < most/2 || got > most {
				t.Fatalf("after %d failures: got %v, want %v to %v", failures, got, most/2, most)
			}
		}
	}
}

func TestBufferIsDroppedAfterARunOfSmallResponses(t *testing.T) {
	var b fetchBuffer
	memory, small := make([]byte, 100), slices.Repeat([]int{24}, maxSmallResponses-1)
	for i, size := range slices.Concat(small, []int{25}, small) {
		b.put(memory[:size])
		if b.take() == nil {
			t.Fatalf("dropped after response %d", i)
		}
	}
	b.put(memory[:24])
	if b.take() != nil {
		t.Error("the buffer was not dropped")
	}
}

func TestOnlyARelevantImageRecallsAFetch(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		events, answer := make(chan string, 10), make(chan struct{})
		p.m.following.peers = peerFunc(func(ctx context.Context, lane string, req *kmsg.FetchRequest) (*kmsg.FetchResponse, error) {
			if lane == laneReports {
				if len(req.Topics) == 0 {
					events <- "recall"
				}
				return &kmsg.FetchResponse{}, nil
			}
			events <- fmt.Sprint(len(req.Topics[0].Partitions), " in session ", req.SessionID, ", epoch ", req.SessionEpoch)
			defer func() { events <- "end" }()
			select {
			case <-answer:
				return &kmsg.FetchResponse{SessionID: 7}, nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		})
		want := func(want ...string) {
			t.Helper()
			var got []string
			for synctest.Wait(); len(events) > 0; {
				got = append(got, <-events)
			}
			if !slices.Equal(got, want) {
				t.Errorf("fetches: got %q, want %q", got, want)
			}
		}
		p.background(p.m.following.run)
		want("1 in session 0, epoch 0")
		p.setISR(2)
		want()
		p.sibling()
		want("recall")
		pass(p.m.cfg.FetchMaxWait) // this leader ignores it, which must not cost the session
		want()
		answer <- struct{}{}
		want("end", "2 in session 7, epoch 1") // the ISR change is news too
		p.publish(metadata.RemoveTopicRecord{ID: p.key.topic})
		want("end")
	})
}

func TestFailedPartitionPausesUntilTheNextEpoch(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		f := p.inSync.follower.fetcher.Load()
		fetches := func() bool {
			f.prepare(time.Now())
			return len(f.session.positions) > 0
		}
		f.settle(&p.inSync.follower, p.position(), errDiverged)
		if fetches() {
			t.Error("the partition is not paused")
		}
		p.elect(metadata.NoLeader, 2)
		if !fetches() {
			t.Error("the pause outlasts its leader epoch")
		}
	})
}

func TestLastingErrorsDoNotFloodTheLog(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		var out strings.Builder
		p.m.log = slog.New(slog.NewTextHandler(&out, nil))
		f := newFetcher(p.m.following, 2)
		for range 16 {
			f.failed(errCut)
			f.settle(&p.inSync.follower, p.position(), errDiverged)
		}
		for err, want := range map[error]int{errCut: 1, errDiverged: 5} {
			if got := strings.Count(out.String(), err.Error()); got != want {
				t.Errorf("%q is logged %d times, want %d", err, got, want)
			}
		}
	})
}
