// Package housekeeping does the background work on a broker's logs: explicit syncs, retention, compaction,
// writing out tail buffers, and removing deleted segments and directories.
//
// It knows logs, but neither metadata nor replication. Each log has an [Owner], which says what may be
// done to the log and is told what was done.
//
// Call [New], [Keeper.Chores] for each log, and [Keeper.Run]. All methods are safe for concurrent use.
package housekeeping

import (
	"context"
	"iter"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/filecache"
)

// Config configures a Keeper. All fields are required.
type Config struct {
	FS       disk.FS
	DataDir  string            // holds the logs' directories
	Files    *filecache.Cache  // holds the logs' tail buffers
	Logs     iter.Seq[*Chores] // yields the logs that are open; the Keeper has no list of its own
	Pressing func() bool       // reports whether space is so short that retention and compaction cannot wait for their intervals

	SyncParallel      int           // how many logs are synced at a time
	RetentionInterval time.Duration // how often retention is checked
	Cleaner           CleanerSettings
}

// A Keeper schedules the chores of all logs in a data directory.
type Keeper struct {
	cfg     Config
	cleaner *cleaner

	syncs     queue[*Chores] // logs that are to be synced
	unflushed queue[*Chores] // logs that may have acknowledged records in the page cache only
	trims     queue[*Chores] // logs whose start has moved
	removals  queue[string]  // directories of deleted logs
	search    atomic.Bool    // the data directory may hold other such directories
}

// New returns a Keeper that has not started. The metrics are registered with reg unless it is nil.
func New(cfg Config, reg prometheus.Registerer) *Keeper {
	return &Keeper{
		cfg: cfg, cleaner: newCleaner(cfg.Cleaner, cfg.Logs, cfg.Pressing, reg),
		syncs: newQueue[*Chores](), unflushed: newQueue[*Chores](), trims: newQueue[*Chores](), removals: newQueue[string](),
	}
}

// Run works until ctx ends. An error means that the disk has failed. The failure of a single log goes to
// its Owner instead.
func (k *Keeper) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for range k.cfg.SyncParallel {
		g.Go(func() error { return k.runSyncs(ctx) })
	}
	for _, run := range []func(context.Context) error{k.runFlush, k.runTails, k.runRetention, k.runPressingRetention, k.runTrims, k.runRemoval, k.cleaner.run} {
		g.Go(func() error { return run(ctx) })
	}
	return g.Wait()
}

// An Owner sets the policies of a log. Its methods are called concurrently, without any lock held.
type Owner interface {
	// InUse reports whether the log is serving and healthy.
	InUse() bool
	// FlushPolicy, RetentionPolicy and CleanPolicy return false if the log is to be left alone for now.
	// The cleaner sets MapBytes and Throttle.
	FlushPolicy() (FlushPolicy, bool)
	RetentionPolicy() (log.RetentionPolicy, bool)
	CleanPolicy() (log.CleanPolicy, bool)

	// Synced is called after each sync, and Expired after retention has moved the log start.
	Synced()
	Expired()
	// Review is called after each periodic check of retention, by one goroutine.
	Review()
	// Failed is called for a disk error. doing completes a sentence that ends with the log's name.
	Failed(doing string, err error)
}

// Chores is the housekeeping of one log.
type Chores struct {
	keeper *Keeper
	log    *log.Log
	owner  Owner
	logger *slog.Logger

	dirty, syncing atomic.Bool  // a sync is wanted; the log is in Keeper.syncs or being synced
	watched        atomic.Bool  // it is in Keeper.unflushed
	trimming       atomic.Bool  // it is in Keeper.trims
	cleaning       atomic.Bool  // a cleaner thread has claimed it
	uncleanable    atomic.Bool  // a compaction failed; stays set until the broker restarts
	cramped        atomic.Bool  // the last compaction lacked space, and that has been logged
	lacks          atomic.Int64 // log.Dirt.Lacks when the cleaner last looked
	released       int64        // its end when its excess space was last freed; owned by runPressingRetention
	flushed        atomic.Int64 // its end when FlushPolicy.Messages last triggered a sync
	unflushed      unflushed    // owned by runFlush
}

// Chores returns the housekeeping of a log. Config.Logs must yield it for as long as the log is open.
func (k *Keeper) Chores(l *log.Log, owner Owner, logger *slog.Logger) *Chores {
	return &Chores{keeper: k, log: l, owner: owner, logger: logger}
}

// every calls f at an interval until ctx ends.
func every(ctx context.Context, interval time.Duration, f func()) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			f()
		}
	}
}
