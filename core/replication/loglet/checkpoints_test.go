package loglet

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func newCheckpoints(backend Backend) *checkpoints {
	return &checkpoints{
		log: slog.New(slog.DiscardHandler), kick: make(chan struct{}, 1), progress: func() {}, backend: backend,
		beforeTrim: func(context.Context, Backend) (bool, error) { return true, nil },
	}
}

func checkpointAt(index uint64, p Partition) checkpoint {
	return checkpoint{index: index, ends: []partitionEnd{{p, int64(index)}}}
}

func TestOnlyStableCheckpointsAreSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		backend, partition := &recorder{saveErr: errors.New("the plugin is restarting")}, &diary{}
		c := newCheckpoints(backend)
		for _, index := range []uint64{10, 20, 30} {
			c.add(checkpointAt(index, partition), time.Now())
		}
		go c.run(t.Context())
		synctest.Wait()
		partition.want(t, "sync 30")
		c.stabilize(25)
		synctest.Wait()
		partition.want(t)
		backend.mu.Lock()
		backend.saveErr = nil
		backend.mu.Unlock()
		time.Sleep(2 * savePause)
		partition.want(t, "settle 20")
		if b := c.backlog(); !slices.Equal(backend.snapshots, []uint64{20}) || b.synced != 30 || b.saved.index != 20 || b.since.IsZero() {
			t.Errorf("saved %v with backlog %+v, want only 20", backend.snapshots, b)
		}
	})
}

// The leader's stable index may rest on what this member reported before a restart.
func TestFailedSyncSavesNothing(t *testing.T) {
	backend, partition := &recorder{}, &diary{syncErr: errors.New("disk failed")}
	c := newCheckpoints(backend)
	c.stabilize(10)
	c.add(checkpointAt(10, partition), time.Now())
	if err := c.run(t.Context()); !errors.Is(err, partition.syncErr) || len(backend.snapshots) > 0 || c.backlog().synced != 0 {
		t.Errorf("got %v, snapshots %v and backlog %+v", err, backend.snapshots, c.backlog())
	}
}

func TestWaitingCheckpointsAreBounded(t *testing.T) {
	c, early, late := newCheckpoints(nil), &diary{}, &diary{}
	for index := range uint64(3 * maxCheckpoints) {
		if index == 2*maxCheckpoints {
			c.add(checkpointAt(index+1, early), time.Now())
		} else {
			c.add(checkpointAt(index+1, late), time.Now())
		}
	}
	if err := c.sync(t.Context()); err != nil || len(c.waiting) != maxCheckpoints {
		t.Errorf("got %v with %d checkpoints", err, len(c.waiting))
	}
	early.want(t, "sync 129")
	late.want(t, "sync 192")
}
