package log

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// forgetfulFS fails the write-back of snapshots if fails is set, and tells only the descriptor that wrote.
type forgetfulFS struct {
	*disktest.FS
	fails bool
	open  int // descriptors of snapshots
}

type forgetfulFile struct {
	disk.File
	fs   *forgetfulFS
	lost error
}

func (f *forgetfulFS) OpenFile(name string, flag int) (disk.File, error) {
	file, err := f.FS.OpenFile(name, flag)
	if err != nil || !strings.HasSuffix(name, logfile.SnapshotSuffix) {
		return file, err
	}
	f.open++
	return &forgetfulFile{File: file, fs: f}, nil
}

func (f *forgetfulFile) WriteAt(p []byte, at int64) (int, error) {
	if f.fs.fails {
		f.lost = syscall.EIO
	}
	return f.File.WriteAt(p, at)
}

func (f *forgetfulFile) Sync() error { return errors.Join(f.lost, f.File.Sync()) }

func (f *forgetfulFile) Close() error {
	f.fs.open--
	return f.File.Close()
}

func TestFailedSnapshotWriteFailsTheLog(t *testing.T) {
	for _, openFiles := range []int{1, 100} {
		fsys := &forgetfulFS{FS: disktest.New(), fails: true}
		l := open(t, "/t-0", smallConfig(), WithFS(fsys), WithFiles(filecache.New(openFiles)))
		mustAppend(t, l, 0, producerBatchOf(1, "a", 1, 0, 0))
		mustRoll(t, l)
		mustAppend(t, l, 0, batchOf(1, "b", 1))
		if err := l.SetStart(1); !errors.Is(err, syscall.EIO) || !errors.Is(l.Err(), ErrFailed) || l.Start() != 0 {
			t.Errorf("%d open files: got %v, and the log starts at %d; want a failed log with the producer's batch", openFiles, err, l.Start())
		}
	}
}

func TestUnsyncedSnapshotsAreClosed(t *testing.T) {
	for name, end := range map[string]func(*Log) error{
		"sync":     func(l *Log) error { return l.Sync(t.Context(), l.End()) },
		"truncate": func(l *Log) error { return l.Truncate(0) },
		"close":    (*Log).Close,
		"delete":   (*Log).Delete,
	} {
		fsys := &forgetfulFS{FS: disktest.New()}
		l := open(t, "/t-0", smallConfig(), WithFS(fsys))
		for range 3 {
			mustAppend(t, l, 0, batchOf(1, "a", 1))
			mustRoll(t, l)
		}
		if err := end(l); err != nil || fsys.open != 0 {
			t.Errorf("%s: %d snapshots are still open, %v", name, fsys.open, err)
		}
	}
}
