package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/benchload"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/storage/objectstore"
)

// historyRecords is about five times what a broker caches.
const historyRecords = 600_000

// tieredReads measures the readers of one partition's history.
func tieredReads(ctx context.Context, r *runner, store objectstore.Store) ([]row, error) {
	s, err := r.startTiered(ctx, 1, 16<<20, uploadPromptly)
	if err != nil {
		return nil, err
	}
	defer s.stop()
	t, err := s.newTopic(ctx, 1)
	if err == nil {
		err = t.fill(ctx, historyRecords)
	}
	if err != nil {
		return nil, err
	}
	speed, memory := map[int]samples{}, map[int]samples{} // by the number of readers, where 0 is the plain download
	err = inTurns(ctx, r.rounds, []int{0, 1, 10, 100}, func(readers int) error {
		n := s.cluster.Node(1) // a restart empties its cache
		if err := errors.Join(n.Stop(ctx), lab.StartNodes(ctx, n), t.await(ctx)); err != nil {
			return err
		}
		began := time.Now()
		peak, err := peakMemory(ctx, n.PID(), func() error {
			defer func() {
				speed[readers] = append(speed[readers], historyRecords*recordBytes/1e6/time.Since(began).Seconds())
			}()
			if readers == 0 {
				return downloadAll(ctx, store)
			}
			return t.readInSlices(ctx, readers)
		})
		memory[readers] = append(memory[readers], peak)
		fmt.Fprintf(r.log, "%d readers: %.0f MB/s, %.0f MB of memory\n", readers, speed[readers], memory[readers])
		return err
	})
	return []row{
		{name: "reading history: throughput", format: "%.0f MB/s", ours: speed[1], reference: "downloading it", theirs: speed[0], target: target{atLeast: 0.7}},
		{name: "100 readers of history: memory", format: "%.0f MB", ours: memory[100], reference: "10 readers", theirs: memory[10], target: target{atMost: 1.5}},
	}, err
}

// downloadAll reads one object after the other, each with one request.
func downloadAll(ctx context.Context, store objectstore.Store) error {
	var buffer []byte
	for o, err := range store.List(ctx, "") {
		if err != nil {
			return err
		}
		if int64(len(buffer)) < o.Size {
			buffer = make([]byte, o.Size)
		}
		if err := store.ReadAt(ctx, o.Name, buffer[:o.Size], 0); err != nil && !errors.Is(err, objectstore.ErrNotFound) { // a broker's probe
			return err
		}
	}
	return nil
}

// readInSlices has concurrent consumers read one slice of the history each.
func (t topic) readInSlices(ctx context.Context, readers int) error {
	g, ctx := errgroup.WithContext(ctx)
	each := historyRecords / readers
	for i := range readers {
		g.Go(func() error {
			consumer, err := t.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{t.name: {0: kgo.NewOffset().At(int64(i * each))}}))
			if err != nil {
				return err
			}
			defer consumer.Close()
			return benchload.Drain(ctx, consumer, each, func(*kgo.Record) {})
		})
	}
	return g.Wait()
}

// peakMemory returns the most megabytes that a process has while run does.
func peakMemory(ctx context.Context, pid int, run func() error) (peak float64, err error) {
	var g errgroup.Group
	var done atomic.Bool
	g.Go(func() error {
		defer done.Store(true)
		return run()
	})
	for err == nil && !done.Load() {
		var now float64
		if err = sleep.OrError(ctx, 200*time.Millisecond); err == nil {
			now, err = memoryOf(pid)
		}
		peak = max(peak, now)
	}
	return peak, errors.Join(err, g.Wait())
}
