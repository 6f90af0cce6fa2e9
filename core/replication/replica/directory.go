package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica/housekeeping"
	"github.com/quorate/quorate/core/storage/aside"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/pagecache"
	"github.com/quorate/quorate/core/storage/wal"
)

// directory is the data directory. It opens and removes the partitions' logs, publishes the result, and owns what
// the logs share. The callers of open, evict and close hold reconciler.turn.
type directory struct {
	*localBroker
	partitions *partitionTable
	registerer prometheus.Registerer // may be nil

	files       *filecache.Cache
	pages       *pagecache.Manager            // nil if it is turned off
	committer   atomic.Pointer[wal.Committer] // nil until the first image
	housekeeper *housekeeping.Keeper
	aside       *aside.Store
	doubts      *doubts
	newcomers   *newcomers

	marks   map[checkpointKey]int64 // from the last run, until the logs are open
	tenancy *tenancy                // nil until the first image
}

func newDirectory(b *localBroker, partitions *partitionTable, reg prometheus.Registerer) *directory {
	cfg := &b.cfg
	d := &directory{
		localBroker: b,
		partitions:  partitions,
		registerer:  reg,
		files:       filecache.New(cfg.maxOpenFiles()),
		pages:       pagecache.New(cfg.PageCache, cfg.fs(), pagecache.Paths{Unchanged: cfg.commit().ReferenceFile(), CommitLog: cfg.commit().Dir}, b.log),
		aside:       aside.New(cfg.fs(), cfg.DataDir, b.log),
		doubts:      newDoubts(cfg, partitions),
		newcomers:   newNewcomers(cfg.fs(), cfg.DataDir),
	}
	d.housekeeper = housekeeping.New(housekeeping.Config{
		FS: cfg.fs(), DataDir: cfg.DataDir, Files: d.files, Logs: partitions.allChores,
		SyncParallel: cfg.SyncParallel, RetentionInterval: cfg.RetentionInterval, Cleaner: cfg.cleanerSettings(metadata.Empty()),
	}, reg)
	if reg != nil {
		countFiles(d.files, reg)
		reg.MustRegister(d.aside)
	}
	return d
}

// open opens the logs of the partitions that are new here, a few at a time, and publishes them.
// For the first image, assigned holds every replica.
func (d *directory) open(h *host, img *metadata.Image, assigned map[partitionKey]assignment) (err error) {
	var startup *inspection
	if !d.partitions.opened.Load() {
		if startup, err = d.doubts.inspect(img, assigned, d.log); err != nil {
			return err
		}
	}
	if err := d.prepare(img, assigned); err != nil {
		return err
	}
	parts := *d.partitions.Load()
	var fresh []*Partition
	for key, a := range assigned {
		if _, ok := parts.Get(key); !ok {
			fresh = append(fresh, newPartition(h, key, a))
		}
	}
	if err := d.openLogs(fresh, assigned); err != nil {
		return errors.Join(err, closeAll(fresh))
	}
	if startup != nil {
		if err := startup.checkEnds(fresh, assigned, d.marks); err != nil {
			return errors.Join(err, closeAll(fresh))
		}
	}
	// Saving writes the points of all logs, and an empty log recovers as fast without one.
	if slices.ContainsFunc(fresh, func(p *Partition) bool { return p.log.End() > 0 }) {
		if err := d.committer.Load().SavePoints(); err != nil {
			return errors.Join(err, closeAll(fresh))
		}
	}
	added := make(map[partitionKey]*Partition, len(fresh))
	for _, p := range fresh {
		p.restore(highWatermarkOf(d.marks, p))
		added[p.key] = p
	}
	d.partitions.Store(new(parts.WithAll(maps.All(added))))
	d.partitions.opened.Store(true)
	err = d.newcomers.add(fresh, d.marks)
	d.marks = map[checkpointKey]int64{} // partitions assigned later have no checkpoint from the last run
	return err
}

// openLogs opens the logs on a few workers. A goroutine for each log would have to grow a new stack.
func (d *directory) openLogs(parts []*Partition, assigned map[partitionKey]assignment) error {
	queue := make(chan *Partition, len(parts))
	for _, p := range parts {
		queue <- p
	}
	close(queue)
	var g errgroup.Group
	for range min(len(parts), d.cfg.SyncParallel) {
		g.Go(func() error {
			for p := range queue {
				if err := d.openLog(p, assigned[p.key]); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}

func (d *directory) openLog(p *Partition, a assignment) error {
	opts := []log.Option{
		log.WithTopicID(p.key.topic), log.WithFS(d.cfg.fs()), log.WithFiles(d.files), log.WithPageCache(d.pages),
		log.WithCommitter(d.committer.Load(), p.key.partition), log.WithOnDurable(p.committed),
	}
	l, err := p.recoverLog(a, highWatermarkOf(d.marks, p), opts)
	if err != nil {
		return fmt.Errorf("open %s: %w", p, err)
	}
	p.log, p.chores = l, d.housekeeper.Chores(l, logOwner{p}, p.logger)
	return nil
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

// evict deletes the logs of retired partitions, or sets aside those whose fate keeps them, and publishes the
// remaining partitions.
func (d *directory) evict(removed []*Partition, fates []fate, remaining partitionMap) {
	var gone []string
	for i, f := range fates {
		dirs, err := d.tenancy.evict(removed[i], f)
		gone = append(gone, dirs...)
		if err != nil {
			removed[i].fail(fmt.Errorf("remove %s: %w", removed[i], err))
		}
	}
	d.partitions.Store(&remaining)
	if err := d.cfg.fs().SyncDir(d.cfg.DataDir); err != nil {
		d.disk.fail(fmt.Errorf("delete partitions: %w", err))
		return
	}
	for _, dir := range gone {
		d.housekeeper.Remove(dir)
	}
}

func (d *directory) runHousekeeping(ctx context.Context) error {
	err := d.housekeeper.Run(ctx)
	if err != nil {
		d.disk.fail(err)
	}
	return err
}

// runPageCache fails every log if write-back fails. Only open logs give it work, so the commit log is open too.
func (d *directory) runPageCache(ctx context.Context) error {
	if err := d.pages.Run(ctx); err != nil {
		d.committer.Load().Fail(err)
	}
	return nil
}

// close closes the commit log after the partitions' logs. err is what has gone wrong in the shutdown so far; close
// adds to it, and records a clean stop only if nothing has.
func (d *directory) close(err error) error {
	committer := d.committer.Load()
	if committer == nil {
		return err
	}
	if cerr := committer.Close(); !d.disk.failed() {
		err = errors.Join(err, cerr) // after a disk failure it would only repeat that error
	}
	if err == nil && d.partitions.opened.Load() && !d.disk.failed() {
		return d.doubts.saveStopped()
	}
	return err
}
