package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal/ring"
	"github.com/quorate/quorate/protocol/record"
)

const (
	syncLatency     = 4 * time.Millisecond
	slowSyncLatency = 200 * time.Millisecond
)

// drive is a machine's disk. disktest.FS decides what a crash or a failed sync loses, and drive
// adds the time that syncs take.
type drive struct {
	*disktest.FS
	syncFaults
	slow   period
	broken period      // each process's first sync in this period fails
	failed atomic.Bool // a sync has failed under the current process
}

// syncFaults hold up the syncs of a broker, or those of its plugins.
type syncFaults struct{ stalled, crawling period }

// delay returns how much longer than usual a sync takes that begins now. crawl is that of the plan.
func (f *syncFaults) delay(crawl time.Duration) time.Duration {
	return max(f.stalled.left(), min(crawl, f.crawling.left()))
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
func (d *drive) mount(alive context.Context, s seed, host int, crawl time.Duration) disk.FS {
	return slowFS{d.FS, func(name string) {
		most := syncLatency
		if d.slow.left() > 0 {
			most = slowSyncLatency
		}
		sleep.For(alive, d.delay(crawl)+s.latency(most, host, len(filepath.Ext(name))))
	}}
}

// entries returns the records that the disk holds for a partition's directory, in segments or in the
// commit log.
func (d *drive) entries(dir string) ([]entry, error) {
	batches, err := d.batches(dir)
	if err != nil {
		return nil, err
	}
	return decodeEntries(batches)
}

// batches is like entries, but returns the bytes.
func (d *drive) batches(dir string) ([]byte, error) {
	names, err := d.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	frames, err := d.frames(dir)
	if err != nil {
		return nil, err
	}
	var batches []byte
	for _, name := range names {
		base, ok := logfile.ParseName(name, logfile.LogSuffix)
		if !ok {
			continue
		}
		content, err := disk.ReadFile(d, filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		for _, f := range frames {
			if have := len(content) - int(f.Position); f.Base == base && have >= 0 && have < len(f.Payload) {
				content = append(content, f.Payload[have:]...)
			}
		}
		batches = append(batches, content...)
	}
	return withoutPartialBatch(batches), nil
}

// withoutPartialBatch drops the last batch if its end is still in the broker's buffer.
func withoutPartialBatch(batches []byte) []byte {
	whole := 0
	for b, err := range record.Split(batches) {
		if errors.Is(err, record.ErrShort) {
			return batches[:whole]
		}
		whole += len(b)
	}
	return batches
}

// frames returns a partition's batches in the commit log since its last barrier. The newest of them may
// not have reached their segment yet.
func (d *drive) frames(dir string) (frames []ring.Frame, err error) {
	id, ok, err := logfile.ReadTopicID(d, dir)
	if !ok {
		return nil, err
	}
	_, err = ring.Inspect(d, filepath.Join(dataDir, "wal"), func(ring.Inspection) {}, func(f ring.Inspected) error {
		switch {
		case !f.Needed || f.Owner.ID != id || !strings.HasSuffix(dir, fmt.Sprint("-", f.Owner.Part)):
		case f.Type == ring.Batches:
			f.Payload = slices.Clone(f.Payload)
			frames = append(frames, f.Frame)
		case f.Type == ring.InPlace: // the segment has these batches
		default:
			frames = slices.DeleteFunc(frames, func(old ring.Frame) bool { return f.Base == 0 || old.Base < f.Base })
		}
		return nil
	})
	return frames, err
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
