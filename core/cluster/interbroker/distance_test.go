package interbroker

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestPaceFollowsTheDistanceButNoQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var trip atomic.Int64
		pool := newPool(t, Config{Dial: func(context.Context, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go (&peer{t: t, answer: func(int) bool { time.Sleep(time.Duration(trip.Load())); return true }}).serve(theirs)
			return ours, nil
		}}, func() string { return "pipe" })
		for _, step := range []struct {
			name        string
			trip, lasts time.Duration
			want        Pace
		}{
			{"a slow start", 900 * time.Millisecond, 6 * time.Second, Pace{}},
			{"nearby", time.Millisecond, 10 * time.Second, Pace{}},
			{"a queue", 42 * time.Millisecond, 20 * time.Second, Pace{}},
			{"far away", 42 * time.Millisecond, time.Minute, Pace{MaxDepth, 3 * time.Millisecond}},
			{"in the next zone", 2 * time.Millisecond, 5 * time.Second, Pace{4, minGap}},
		} {
			trip.Store(int64(step.trip))
			var got Pace
			for range step.lasts / time.Second {
				got = pool.Pace(2)
				time.Sleep(time.Second)
			}
			if got != step.want {
				t.Errorf("%s: got %+v, want %+v", step.name, got, step.want)
			}
		}
	})
}

func TestStartedFetchesKeepTheirOrder(t *testing.T) {
	other := newPeer(t, always)
	pool := newPool(t, Config{}, other.listener.Addr().String)
	var started []StartedFetch
	for range MaxDepth {
		await, err := pool.StartFetch(t.Context(), 2, LaneFetch, kmsg.NewPtrFetchRequest(), nil)
		if err != nil {
			t.Fatal(err)
		}
		started = append(started, await)
	}
	for n, await := range started {
		if resp, _, err := await(t.Context()); err != nil || resp.Topics[0].Partitions[0].RecordBatches[0] != byte(n) {
			t.Fatalf("fetch %d has not got its own response: %v", n, err)
		}
	}
}
