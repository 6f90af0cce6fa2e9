package wal_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol/record"
)

// committed is a set of logs that share a commit log.
type committed struct {
	c    *wal.Committer
	cfg  wal.CommitConfig
	logs []*log.Log
}

// openCommitted opens n logs under /data.
func openCommitted(t testing.TB, fsys disk.FS, n int, change func(*wal.CommitConfig)) *committed {
	t.Helper()
	w, err := tryCommitted(fsys, n, change)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func tryCommitted(fsys disk.FS, n int, change func(*wal.CommitConfig)) (*committed, error) {
	cfg := wal.DefaultCommitConfig()
	cfg.DataDir = "/data"
	cfg.Dir, cfg.SegmentBytes, cfg.SizeBytes = "/data/wal", 64<<10, 256<<10
	if change != nil {
		change(&cfg)
	}
	dir := func(partition int32) string { return fmt.Sprintf("/data/t-%d", partition) }
	c, err := wal.OpenCommitter(cfg, log.Directories(func(o wal.Owner) (string, bool) { return dir(o.Partition), true }), slog.New(slog.DiscardHandler), wal.WithCommitFS(fsys))
	if err != nil {
		return nil, err
	}
	w := &committed{c: c, cfg: cfg}
	for i := range int32(n) {
		l, err := log.Open(dir(i), log.DefaultConfig(), slog.New(slog.DiscardHandler), log.WithFS(fsys), log.WithTopicID([16]byte{1}), log.WithCommitter(c, i))
		if err != nil {
			return nil, errors.Join(err, w.close())
		}
		w.logs = append(w.logs, l)
	}
	return w, nil
}

func (w *committed) close() (err error) {
	for _, l := range w.logs {
		err = errors.Join(err, l.Close())
	}
	return errors.Join(err, w.c.Close())
}

// die stops a committer and its logs as a process crash would. Their writes remain in the page cache; call Crash
// afterwards to simulate a power cut too.
func (w *committed) die(fsys *disktest.FS) {
	fsys.Cut()
	_ = w.close() // the power is off
	fsys.Kill()
}

// batchOf returns a batch of n records whose values identify the batch.
func batchOf(n int, name string, timestamp int64) record.Batch {
	b := record.NewBuilder()
	for i := range n {
		b.Add(timestamp, nil, fmt.Appendf(nil, "%s/%d", name, i))
	}
	return record.Batch(b.Bytes())
}

func open(t *testing.T, dir string, cfg log.Config, opts ...log.Option) *log.Log {
	t.Helper()
	l, err := log.Open(dir, cfg, slog.New(slog.DiscardHandler), opts...)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func mustAppend(t *testing.T, l *log.Log, epoch int32, b []byte) log.Appended {
	t.Helper()
	a, err := l.AppendAsLeader(epoch, b, log.AppendOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func mustSync(t *testing.T, l *log.Log) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := l.Sync(ctx, l.End()); err != nil {
		t.Fatal(err)
	}
}

// nothing simulates a crash that loses all unsynced writes.
type nothing struct{}

func (nothing) IntN(int) int { return 0 }
