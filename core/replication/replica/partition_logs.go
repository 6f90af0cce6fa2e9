package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/replication/replica/housekeeping"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/writeback"
)

// partitionLogs opens and closes the partitions' logs in the directories that package partitiondirs provides, publishes the
// result, and owns what the logs share. The callers of open, evict and close hold reconciler.turn.
type partitionLogs struct {
	*localBroker
	partitions *partitionTable

	dir         *partitiondirs.Dir
	files       *filecache.Cache
	pages       *writeback.Manager // nil if it is turned off
	housekeeper *housekeeping.Keeper
}

func newPartitionLogs(b *localBroker, partitions *partitionTable, reg prometheus.Registerer) *partitionLogs {
	cfg := &b.cfg
	pages := cfg.PageCache
	pages.BurstBytes = min(pages.BurstBytes, maxBurstBytes())
	pl := &partitionLogs{
		localBroker: b,
		partitions:  partitions,
		files:       filecache.NewWithPool(cfg.maxOpenFiles(), pages.BurstBytes),
		pages:       writeback.New(pages, cfg.fs(), writeback.Paths{Unchanged: cfg.commit().ReferenceFile(), CommitLog: cfg.commit().Dir}, b.log),
	}
	pl.housekeeper = housekeeping.New(housekeeping.Config{
		FS: cfg.fs(), DataDir: cfg.DataDir, Files: pl.files, Logs: partitions.allChores, Pressing: b.space.pressing,
		SyncParallel: cfg.SyncParallel, RetentionInterval: cfg.RetentionInterval, Cleaner: cfg.cleanerSettings(metadata.Empty()),
	}, reg)
	if reg != nil {
		countFiles(pl.files, reg)
	}
	pl.dir = partitiondirs.New(cfg.DirConfig(), partitions.allLogs, pl.housekeeper, b.log, reg)
	pl.dir.Aside().Leave(b.space.own.Reserved)
	return pl
}

// open opens the logs of the partitions that are new here, a few at a time, and publishes them.
// For the first image, assigned holds every replica.
func (pl *partitionLogs) open(h *host, img *metadata.Image, assigned map[partitionKey]assignment) error {
	parts := pl.partitions.current()
	if err := pl.dir.Prepare(img, dirAssignments(pl.cfg.BrokerID, assigned, parts)); err != nil {
		return err
	}
	var fresh []*Partition
	for key, a := range assigned {
		if _, ok := trie.Get(parts, key); !ok {
			fresh = append(fresh, newPartition(h, key, a))
		}
	}
	if err := pl.openLogs(fresh, assigned); err != nil {
		return errors.Join(err, closeAll(fresh))
	}
	opened := make([]partitiondirs.OpenLog, len(fresh))
	for i, p := range fresh {
		opened[i] = p.dirLog()
	}
	if err := pl.dir.CheckOpened(opened); err != nil {
		return errors.Join(err, closeAll(fresh))
	}
	added := make(map[partitionKey]*Partition, len(fresh))
	for _, p := range fresh {
		p.restore(pl.dir.HighWatermark(p.dirKey()))
		added[p.key] = p
	}
	pl.partitions.Store(new(trie.WithAll(parts, maps.All(added))))
	pl.partitions.opened.Store(true)
	return pl.dir.RecordOpened(opened)
}

// openLogs opens the logs on a few workers. A goroutine for each log would have to grow a new stack.
func (pl *partitionLogs) openLogs(parts []*Partition, assigned map[partitionKey]assignment) error {
	queue := make(chan *Partition, len(parts))
	for _, p := range parts {
		queue <- p
	}
	close(queue)
	var g errgroup.Group
	for range min(len(parts), pl.cfg.SyncParallel) {
		g.Go(func() error {
			for p := range queue {
				if err := pl.openLog(p, assigned[p.key]); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}

func (pl *partitionLogs) openLog(p *Partition, a assignment) error {
	opts := []log.Option{
		log.WithTopicID(p.key.topic), log.WithFS(pl.cfg.fs()), log.WithFiles(pl.files), log.WithPageCache(pl.pages),
		log.WithCommitter(pl.dir.Committer(), p.key.partition), log.WithOnDurable(p.committed), log.WithSpace(pl.space.of(p.topic)),
		log.WithClusterTime(pl.cfg.Clock),
		log.WithTxnChecksums(pl.hasLatestLevel),
	}
	l, err := p.recoverLog(a, pl.dir.HighWatermark(p.dirKey()), opts)
	if err != nil {
		return fmt.Errorf("open %s: %w", p, err)
	}
	p.log, p.chores = l, pl.housekeeper.Chores(l, logOwner{p}, p.logger)
	p.discarder.inherited = l.End()
	p.reader = newReader(p)
	return nil
}

// hasLatestLevel reports whether the previous release can no longer run here. It would keep txn-checksums as a stray file.
func (pl *partitionLogs) hasLatestLevel() bool {
	return pl.images.Current().FeatureLevel >= metadata.LatestFeatureLevel
}

// closeAll closes the logs that could be opened.
func closeAll(parts []*Partition) error {
	var errs []error
	for _, p := range parts {
		if p.log != nil {
			errs = append(errs, p.log.Close())
		}
	}
	return errors.Join(errs...)
}

// evict deletes the logs of retired partitions or sets them aside, and publishes the remaining partitions.
func (pl *partitionLogs) evict(img *metadata.Image, retired []partitiondirs.Retired, remaining partitionMap) {
	gone := pl.dir.Evict(img, retired)
	pl.partitions.Store(&remaining)
	if err := pl.dir.RemoveEvicted(gone); err != nil {
		pl.disk.fail(err)
	}
}

func (pl *partitionLogs) runHousekeeping(ctx context.Context) error {
	err := pl.housekeeper.Run(ctx)
	if err != nil {
		pl.disk.fail(err)
	}
	return err
}

// runPageCache fails every log if write-back fails. Only open logs give it work, so the commit log is open too.
func (pl *partitionLogs) runPageCache(ctx context.Context) error {
	if err := pl.pages.Run(ctx); err != nil {
		pl.dir.Committer().Fail(err)
	}
	return nil
}

// close closes the commit log after the partitions' logs. err is what has gone wrong in the shutdown so far; close
// adds to it, and records a clean stop only if nothing has.
func (pl *partitionLogs) close(err error) error {
	committer := pl.dir.Committer()
	if committer == nil {
		return err
	}
	if cerr := committer.Close(); !pl.disk.failed() {
		err = errors.Join(err, cerr) // after a disk failure it would only repeat that error
	}
	if err == nil && pl.partitions.opened.Load() && !pl.disk.failed() {
		return pl.dir.LossRisks().SaveStopped()
	}
	return err
}
