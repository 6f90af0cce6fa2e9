package cluster

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/core/wal/disk"
	"github.com/quorate/quorate/core/wal/disk/disktest"
)

const (
	syncLatency     = 4 * time.Millisecond
	slowSyncLatency = 200 * time.Millisecond
)

// drive is a machine's disk. disktest.FS decides what a crash or a failed sync loses, and drive
// adds the time that syncs take.
type drive struct {
	*disktest.FS
	slow, stalled period
	broken        period      // each process's first sync in this period fails
	failed        atomic.Bool // a sync has failed under the current process
}

func newDrive() *drive {
	d := &drive{FS: disktest.New()}
	d.Fail = func(op, _ string) error {
		if op == "sync" && d.broken.left() > 0 && !d.failed.Swap(true) {
			return syscall.EIO
		}
		return nil
	}
	return d
}

// mount returns the drive as a process sees it. Its syncs stop waiting when alive ends.
func (d *drive) mount(alive context.Context, s seed, host int) disk.FS {
	return slowFS{d.FS, func(name string) {
		most := syncLatency
		if d.slow.left() > 0 {
			most = slowSyncLatency
		}
		sleep(alive, d.stalled.left()+s.latency(most, host, len(filepath.Ext(name))))
	}}
}

// entries returns the records in the segment files of a partition's directory.
func (d *drive) entries(dir string) ([]entry, error) {
	names, err := d.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var batches []byte
	for _, name := range names {
		if filepath.Ext(name) != ".log" {
			continue
		}
		content, err := disk.ReadFile(d, filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		batches = append(batches, content...)
	}
	return decodeEntries(batches)
}

type slowFS struct {
	disk.FS
	wait func(name string)
}

func (s slowFS) OpenFile(name string, flag int) (disk.File, error) {
	f, err := s.FS.OpenFile(name, flag)
	if err != nil {
		return nil, err
	}
	return &slowFile{f, func() { s.wait(name) }}, nil
}

func (s slowFS) SyncDir(dir string) error {
	s.wait(dir)
	return s.FS.SyncDir(dir)
}

type slowFile struct {
	disk.File
	wait func()
}

func (f *slowFile) Sync() error {
	f.wait()
	return f.File.Sync()
}
