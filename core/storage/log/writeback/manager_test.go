package writeback

import (
	"errors"
	"log/slog"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/filecache"
)

// fakeLog writes back an extent of a fixed size whenever it is asked to.
type fakeLog struct {
	Tracker
	bytes   int64
	failure error
}

func (l *fakeLog) WriteBack(filecache.Route) (Extent, error) {
	return Extent{Bytes: l.bytes}, nil
}

func (l *fakeLog) Err() error { return l.failure }

// grow makes the log due several times, and returns the first error of its write-back.
func (l *fakeLog) grow(times int) (err error) {
	for range times {
		l.Appended(0, WriteBackBytes, true)
		err = errors.Join(err, l.manager.writeBack(l.manager.takeDue()))
	}
	return err
}

func newLog(fsys disk.FS, cfg Config, extentBytes int64) *fakeLog {
	l := &fakeLog{bytes: extentBytes}
	l.Init(New(cfg, fsys, Paths{Unchanged: "/unchanged"}, slog.New(slog.DiscardHandler)), l, 0)
	return l
}

func TestEvenlyLoadedPartitionsAreDueInTurns(t *testing.T) {
	const partitions, batch, size = 12, 16 << 10, 4 * WriteBackBytes
	m, dueAt := New(DefaultConfig(), nil, Paths{}, nil), map[int64]int{}
	for i := range uint32(partitions) {
		var log Tracker
		log.Init(m, nil, 77+i)
		for at := int64(0); at < size; at += batch {
			log.Appended(at, at+batch, false)
			for _, due := range m.takeDue() {
				due.queued.Store(false)
				dueAt[at]++
			}
		}
	}
	if want := partitions * size / WriteBackBytes; len(dueAt) != want {
		t.Errorf("partitions are due at %d sizes, want %d", len(dueAt), want)
	}
}

func TestALogIsQueuedOnce(t *testing.T) {
	l := newLog(nil, DefaultConfig(), 0)
	l.Appended(0, WriteBackBytes, false)
	l.Appended(WriteBackBytes, 3*WriteBackBytes, false)
	if n := len(l.manager.takeDue()); n != 1 {
		t.Errorf("the log is queued %d times", n)
	}
}

func TestOffSwitch(t *testing.T) {
	l := newLog(nil, Config{BurstBytes: 1}, 1)
	l.Appended(0, WriteBackBytes, true)
	l.Read(0)
	if err := l.manager.Run(t.Context()); err != nil || l.queued.Load() {
		t.Errorf("got %v, queued = %v; want nothing to happen", err, l.queued.Load())
	}
}

func TestWriteBackDrainsTheDisk(t *testing.T) {
	fsys := disktest.New()
	l := newLog(fsys, Config{Enabled: true}, drainBytes/2)
	if err := l.grow(2); err != nil {
		t.Errorf("a file that cannot be opened is no disk error, but got %v", err)
	}
	if err := disk.WriteFile(fsys, "/unchanged", nil, false); err != nil {
		t.Fatal(err)
	}
	before := fsys.Syncs
	if err := l.grow(4); err != nil || fsys.Syncs-before != 2 {
		t.Errorf("got %d syncs and %v after twice drainBytes, want 2", fsys.Syncs-before, err)
	}
	l.manager.fsys = failingSyncs{fsys}
	if err := l.grow(2); !errors.Is(err, syscall.EIO) {
		t.Errorf("after a failed drain: got %v, want EIO", err)
	}
}

func TestRoute(t *testing.T) {
	const fast, moderate, slow = 0, burstTime / samples, followerTime / samples // between samples
	read := func(l *fakeLog) { l.Read(0) }
	lead := func(l *fakeLog) { l.Appended(0, WriteBackBytes, false) }
	readBy := func(readers int64) func(*fakeLog) {
		return func(l *fakeLog) {
			read(l)
			from := l.fanOut.furthest
			for range readers {
				l.Sending(from, from+100)
			}
			l.fanOut.addWritten(fanOutBytes)
		}
	}
	for name, tt := range map[string]struct {
		gap  time.Duration
		then func(*fakeLog)
		want filecache.Route
	}{
		"a follower":                      {moderate, func(*fakeLog) {}, filecache.Direct},
		"a slow follower":                 {slow, func(*fakeLog) {}, filecache.Cached},
		"a reader":                        {fast, read, filecache.DirectKept},
		"a reader at a moderate rate":     {moderate, read, filecache.Cached},
		"a reader behind the window":      {fast, func(l *fakeLog) { l.readers.windowStart.Store(1); read(l) }, filecache.Cached},
		"four readers":                    {fast, readBy(4), filecache.DirectKept},
		"five readers":                    {fast, readBy(5), filecache.Cached},
		"five readers that pause":         {fast, func(l *fakeLog) { readBy(5)(l); readBy(0)(l) }, filecache.Cached},
		"readers that have left":          {fast, func(l *fakeLog) { readBy(5)(l); readBy(1)(l) }, filecache.DirectKept},
		"a leader without readers":        {fast, lead, filecache.Cached},
		"a leader with a reader":          {fast, func(l *fakeLog) { lead(l); read(l) }, filecache.DirectKept},
		"the commit log has its own disk": {fast, func(l *fakeLog) { l.manager.fsys, l.manager.paths = disk.OS{}, Paths{t.TempDir(), "/dev"} }, filecache.Cached},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLog(&evictingFS{}, Config{Enabled: true, BurstBytes: samples}, 1)
			time.Sleep(tt.gap)
			if err := l.grow(1); err != nil {
				t.Fatal(err)
			}
			tt.then(l)
			if got := l.manager.route(&l.Tracker); got != tt.want {
				t.Errorf("%s: got route %d, want %d", name, got, tt.want)
			}
		})
	}
}

type failingSyncs struct{ disk.FS }

type failingSync struct{ disk.File }

func (f failingSyncs) OpenFile(name string, flag int) (disk.File, error) {
	file, err := f.FS.OpenFile(name, flag)
	return failingSync{file}, err
}

func (failingSync) Sync() error { return syscall.EIO }

// evictingFS counts evictions, and fails each with err.
type evictingFS struct {
	disk.FS
	err   error
	calls int
}

func (f *evictingFS) Evict(string, int64, int64) error {
	f.calls++
	return f.err
}

func TestEvictionStopsAtAFailure(t *testing.T) {
	broken := errors.New("I/O error")
	for _, tt := range []struct {
		name              string
		failure, evictErr error
		wantCalls         int
	}{
		{"a healthy disk", nil, nil, 2},
		{"write-back has failed", nil, broken, 1},
		{"the log has failed", broken, nil, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fsys := &evictingFS{err: tt.evictErr}
				l := newLog(fsys, Config{Enabled: true, BurstBytes: 100}, 100)
				l.failure = tt.failure
				l.follower.Store(true)
				l.manager.window.add(Extent{Bytes: 100}, &l.Tracker)
				l.manager.window.add(Extent{Bytes: 100}, &l.Tracker)
				if err := l.grow(1); !errors.Is(err, tt.evictErr) || fsys.calls != tt.wantCalls {
					t.Errorf("got %v after %d evictions, want %v after %d", err, fsys.calls, tt.evictErr, tt.wantCalls)
				}
			})
		})
	}
}
