package logstore

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/metrics"
	"github.com/quorate/quorate/consensus/sdk/queue"
	"github.com/quorate/quorate/consensus/sdk/seglog"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

const (
	logFolder       = "log"
	snapshotsFolder = "snapshots"
)

// Large entries are not in the page cache, so a host that is slightly behind would have them read from the disk.
const (
	unconsumedCaches   = 7
	maxUnconsumedBytes = 28 << 20
)

// Config holds the settings of a Store. All fields are required. If Log.UnconsumedBytes is 0, it is seven times
// Log.CacheBytes, and at most 28 MiB.
type Config struct {
	Dir    string // the backend's data directory
	Log    seglog.Config
	FS     seglog.FS
	Logger *slog.Logger
	// Fatal ends the process with an exit code of package consensus. If it returns, as in tests, the store refuses all
	// later writes.
	Fatal func(code int, why error)
}

// Store holds the logs and snapshots of a process.
type Store struct {
	cfg Config
	log *seglog.Log

	jobs    *queue.Queue[job]
	failed  error                   // set by the first failed write; owned by the writer
	queued  atomic.Int64            // bytes of entries
	drained watched.Value[struct{}] // woken after each batch
}

// Open recovers or creates a store and starts its writer. The caller closes it.
func Open(cfg Config) (*Store, error) {
	dir := filepath.Join(cfg.Dir, logFolder)
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.MkdirAll(filepath.Join(cfg.Dir, snapshotsFolder), 0o700)); err != nil {
		return nil, fmt.Errorf("create log and snapshot directories: %w", err)
	}
	if err := seglog.OS().SyncDir(cfg.Dir); err != nil {
		return nil, fmt.Errorf("sync data directory: %w", err)
	}
	if cfg.Log.UnconsumedBytes == 0 {
		cfg.Log.UnconsumedBytes = min(unconsumedCaches*cfg.Log.CacheBytes, maxUnconsumedBytes)
	}
	log, err := seglog.Open(dir, cfg.Log, cfg.FS, cfg.Logger)
	if err != nil {
		return nil, err
	}
	// An algorithm cannot retry a refused append, so its flow control and AwaitRoom must be the only limits.
	s := &Store{cfg: cfg, log: log, jobs: queue.New[job](math.MaxInt)}
	go s.jobs.Run(s.handle)
	return s, nil
}

// Log returns the segment log, for reading. It lacks the tasks that are still queued.
func (s *Store) Log() *seglog.Log { return s.log }

// Metrics adds the log's metrics to m. It never waits for the disk.
func (s *Store) Metrics(m *metrics.List) {
	written, syncs := s.log.Counters()
	m.Counter("log_written_bytes_total", uint64(written))
	m.Counter("log_syncs_total", uint64(syncs))
	m.Gauge("log_sync_in_progress_seconds", s.log.SyncAge().Seconds())
	m.Summary("log_sync_seconds", s.log.Syncs())
}

// Close writes the queued tasks, refuses later ones, and closes the log.
func (s *Store) Close() error {
	s.jobs.Close()
	if err := s.log.Close(); err != nil && !errors.Is(err, consensus.ErrShuttingDown) {
		return fmt.Errorf("close log: %w", err)
	}
	return nil
}
