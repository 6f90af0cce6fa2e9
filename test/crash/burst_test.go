//go:build integration

package crash

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// TestBurstsLosePower is TestLargeAppendsLosePower while appends are written directly from the pool.
//
//test:gate -crash.points=2
//test:long -crash.points=10
//test:stress -crash.points=24 -crash.seed=${SEED}
func TestBurstsLosePower(t *testing.T) {
	settings := smallFiles()
	settings["log.segment.bytes"], settings["log.burst.cache.bytes"] = 4<<20, 8<<20
	w := newWorldWith(t, "solo", settings)
	w.large, w.burst, w.fs.tears = true, true, true
	for cut := range *points {
		w.produceUntilCut(t.Context(), cut, "")
		w.restart(t.Context(), cut)
		wantNoDamage(t, w.node)
		w.check(t.Context())
	}
	w.fs.wantRanges(t)
}

// cutInBurst reads the topic's end, without which a leader does not use the pool. Once the pool is in use, it allows a
// number of further changes. The caller must call stop.
func (w *world) cutInBurst(ctx context.Context, changes int) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	consumer, err := kgo.NewClient(kgo.SeedBrokers(w.node.Client), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	must.NoError(w.t, err)
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			consumer.PollFetches(ctx)
		}
	})
	running.Go(func() {
		err := lab.Await(ctx, "the pool to be in use", func(ctx context.Context) (bool, string) {
			bytes, err := w.node.Metric(ctx, "quorate_log_pool_bytes")
			return bytes >= 2<<20, fmt.Sprint(bytes, err)
		})
		if err != nil {
			w.t.Error(err)
		}
		w.fs.allow(changes)
	})
	return func() {
		cancel()
		running.Wait()
		consumer.Close()
	}
}
