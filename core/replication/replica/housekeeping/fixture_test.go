package housekeeping

import (
	"cmp"
	"context"
	"log/slog"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol/record"
)

// fixture is a Keeper with one log, and that log's Owner. All records may be compacted.
type fixture struct {
	*Chores
	t   *testing.T
	dir string

	flush     FlushPolicy
	retention *log.RetentionPolicy // nil: none
	expired   int                  // calls of Expired
}

func (f *fixture) InUse() bool                      { return true }
func (f *fixture) FlushPolicy() (FlushPolicy, bool) { return f.flush, true }
func (f *fixture) Review()                          {}
func (f *fixture) Synced()                          {}
func (f *fixture) Expired()                         { f.expired++ }
func (f *fixture) Failed(doing string, err error)   { f.t.Errorf("%s the log: %v", doing, err) }

func (f *fixture) RetentionPolicy() (log.RetentionPolicy, bool) {
	return *cmp.Or(f.retention, &log.RetentionPolicy{}), f.retention != nil
}

func (f *fixture) CleanPolicy() (log.CleanPolicy, bool) {
	return log.CleanPolicy{UpTo: f.log.End()}, true
}

// withLog runs test in a synctest bubble. Each batch of the log has its own segment.
func withLog(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		dataDir, logger, files := t.TempDir(), slog.New(slog.DiscardHandler), filecache.New(64)
		f := &fixture{t: t, dir: filepath.Join(dataDir, "orders-0")}
		commit := wal.DefaultCommitConfig()
		commit.Dir, commit.DataDir, commit.SegmentBytes = filepath.Join(dataDir, "wal"), dataDir, 64<<10
		committer, err := wal.OpenCommitter(commit, log.Directories(func(wal.Owner) (string, bool) { return "", false }), logger)
		f.must(err)
		defer func() { f.must(committer.Close()) }()
		cfg := log.DefaultConfig()
		cfg.SegmentBytes = 100
		l, err := log.Open(f.dir, cfg, logger, log.WithTopicID([16]byte{1}), log.WithFiles(files), log.WithCommitter(committer, 0))
		f.must(err)
		defer func() { f.must(l.Close()) }()
		f.Chores = New(Config{
			Pressing: func() bool { return false },
			FS:       disk.OS{}, DataDir: dataDir, Files: files, SyncParallel: 1, RetentionInterval: time.Second,
			Cleaner: CleanerSettings{Threads: 1, BufferBytes: 1 << 20, Backoff: time.Hour},
			Logs:    func(yield func(*Chores) bool) { yield(f.Chores) },
		}, nil).Chores(l, f, logger)
		test(t, f)
	})
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// write durably appends a batch for each value, all with the same key.
func (f *fixture) write(values ...string) {
	f.t.Helper()
	for _, v := range values {
		b := record.NewBuilder()
		b.Add(1000, []byte("k"), []byte(v))
		_, err := f.log.AppendAsLeader(0, b.Bytes(), log.AppendOptions{})
		f.must(err)
	}
	f.Sync(f.t.Context())
}

// background runs one of the Keeper's loops until stop is called.
func (f *fixture) background(loop func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(f.t.Context())
	done := make(chan error)
	go func() { done <- loop(ctx) }()
	synctest.Wait()
	return func() {
		cancel()
		f.must(<-done)
	}
}

// pass advances the bubble's clock, and waits until all goroutines are blocked.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}
