package backend

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/node/datadir"
)

// dirEpochInterval is the least time between two directory epochs. A copy that is younger at a crash passes for the original.
const dirEpochInterval = time.Second

// topicsProcess is a backend that has been launched for topics.
type topicsProcess struct {
	*process
	trial    *trial
	dir      datadir.TopicsDir
	dirEpoch *datadir.DirEpoch
	grown    chan struct{} // capacity 1: a log has grown in this directory epoch
	log      *slog.Logger
	stopped  func()
}

// Run implements loglet.Backend.
func (c *topicsProcess) Run(ctx context.Context) error {
	defer c.stopped()
	ended := make(chan struct{})
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var helpers sync.WaitGroup
	helpers.Go(func() { c.advanceDirEpoch(ended) })
	helpers.Go(func() {
		select {
		case <-c.trial.failed:
			stop()
		case <-ended:
		}
	})
	defer helpers.Wait()
	defer close(ended)
	err := c.process.Run(ctx)
	return cmp.Or(err, c.trial.outcome())
}

// OpenGroup implements loglet.Backend.
func (c *topicsProcess) OpenGroup(ctx context.Context, spec consensus.GroupSpec) error {
	return c.trial.judge(spec.ID, c.process.OpenGroup(ctx, spec))
}

// advanceDirEpoch advances the directory epoch now, while the logs grow, and once the backend has ended.
func (c *topicsProcess) advanceDirEpoch(ended <-chan struct{}) {
	for last, failing := false, false; ; {
		err := c.dirEpoch.Advance()
		if err != nil && !failing { // a node must be able to run on a full disk
			c.log.Warn("cannot advance the epoch of the directory for topics; an older copy of it would go unnoticed", "directory", c.dir.Root, "error", err)
		}
		failing = err != nil
		if last {
			return
		}
		select {
		case <-time.After(dirEpochInterval):
		case <-ended:
		}
		select {
		case <-c.grown:
		case <-ended:
			last = true
		}
	}
}

// SubscribeSharing is how a loglet's member reads its log.
func (c *topicsProcess) SubscribeSharing(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	return c.process.SubscribeSharing(ctx, g, from, func(b consensus.Batch) error {
		if len(b.Entries) > 0 {
			select {
			case c.grown <- struct{}{}:
			default:
			}
		}
		return handle(b)
	})
}

// DestroyGroup implements loglet.Backend. It removes the labels first, because nothing would find them afterwards.
func (c *topicsProcess) DestroyGroup(ctx context.Context, g consensus.GroupID) error {
	if err := c.removeLabels(g); err != nil {
		return err
	}
	return c.process.DestroyGroup(ctx, g)
}

// RetireGroup is like DestroyGroup, and also removes the log from the backend's external store. The labels go last: if
// the store is down until the node restarts, they tell that no record has to be set aside.
func (c *topicsProcess) RetireGroup(ctx context.Context, g consensus.GroupID) error {
	if err := c.process.RetireGroup(ctx, g); err != nil {
		return err
	}
	return c.removeLabels(g)
}

func (c *topicsProcess) removeLabels(g consensus.GroupID) error {
	if err := os.Remove(c.dir.Labels(g)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
