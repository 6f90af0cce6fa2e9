package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/writeback"
	"github.com/quorate/quorate/core/storage/wal"
)

// Option changes how Open works.
type Option func(*options)

type options struct {
	fsys    disk.FS
	now     func() time.Time
	clock   Clock
	topicID *[16]byte

	committer *wal.Committer
	partition int32
	onDurable func()
	files     *filecache.Cache
	pages     *writeback.Manager
	salvage   bool
	keepStart bool
	maxEpoch  int32
	beforeCut func(files []string) error
	tolerance *Tolerance
	watcher   Watcher
	space     Space

	txnSumsAllowed func() bool
}

// WithTopicID makes Open write partition.metadata for a new log, and refuse a
// directory of another topic id with ErrTopicID.
func WithTopicID(id [16]byte) Option { return func(o *options) { o.topicID = &id } }

// WithCommitter makes appends durable through c, which also replays them after a crash. It requires
// WithTopicID.
func WithCommitter(c *wal.Committer, partition int32) Option {
	return func(o *options) { o.committer, o.partition = c, partition }
}

// WithOnDurable sets a callback for when the committer has advanced Durable or failed. f runs outside
// the commit round. If it blocks, it delays other callbacks but no appends.
func WithOnDurable(f func()) Option { return func(o *options) { o.onDurable = f } }

// WithFiles limits the number of open files across the logs that share c. Without it, a log keeps
// every file open once it has used it.
func WithFiles(c *filecache.Cache) Option { return func(o *options) { o.files = c } }

// WithPageCache lets m write back and evict the log's pages. m may be nil.
func WithPageCache(m *writeback.Manager) Option { return func(o *options) { o.pages = m } }

// WithFS replaces the operating system's file system, for tests.
func WithFS(fsys disk.FS) Option { return func(o *options) { o.fsys = fsys } }

// Clock tells the cluster's time. *clustertime.Cluster implements it.
type Clock interface {
	// Now dates records and delete horizons.
	Now() time.Time
	// Reached decides what has expired.
	Reached() time.Time
}

// WithClusterTime makes records age by c. Without it, they age by the machine's clock.
func WithClusterTime(c Clock) Option { return func(o *options) { o.clock = c } }

// WithClock replaces both time.Now and the cluster's time, for tests.
func WithClock(now func() time.Time) Option {
	return func(o *options) { o.now, o.clock = now, soleClock(now) }
}

// soleClock is a clock that no other confirms.
type soleClock func() time.Time

func (c soleClock) Now() time.Time     { return c() }
func (c soleClock) Reached() time.Time { return c() }

// ReadTopicID reads the topic id from dir's partition.metadata. ok is false if
// there is none.
func ReadTopicID(dir string) (id [16]byte, ok bool, err error) {
	return logfile.ReadTopicID(disk.OS{}, dir)
}

// Open opens or creates the log in dir, which nothing else may be using. After an unclean shutdown it
// scans the log, drops a torn tail and syncs the rest, so Durable always equals End when it returns.
//
// It returns a *CorruptError, leaving the files unchanged, if durable data is damaged, and ErrTopicID
// if the directory belongs to another topic. See WithTolerance for damaged segments.
func Open(dir string, cfg Config, log *slog.Logger, opts ...Option) (*Log, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("log config: %w", err)
	}
	o := options{fsys: disk.OS{}, now: time.Now, clock: soleClock(time.Now)}
	for _, opt := range opts {
		opt(&o)
	}
	l, err := recoverLog(dir, cfg, log, o)
	if err != nil {
		return nil, fmt.Errorf("open log %s: %w", dir, err)
	}
	return l, nil
}

func recoverLog(dir string, cfg Config, log *slog.Logger, o options) (*Log, error) {
	if o.salvage {
		o.tolerance = nil
	}
	r := newRecovery(dir, cfg, log, o)
	if o.committer != nil {
		if o.topicID == nil {
			return nil, errors.New("a log with a committer needs a topic id")
		}
		r.journal.participant = r.participant.Join(o.committer, wal.Owner{TopicID: *o.topicID, Partition: o.partition}, dir)
	}
	if err := r.run(o.topicID); err != nil {
		return nil, err
	}
	number := uint32(o.partition)
	if o.topicID != nil {
		number += binary.BigEndian.Uint32(o.topicID[12:])
	}
	r.pub.pages.Init(o.pages, cached{&r.log}, number)
	return r.finish(o.onDurable)
}
