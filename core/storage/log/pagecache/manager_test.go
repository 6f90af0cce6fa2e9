package pagecache

import (
	"errors"
	"log/slog"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
)

// fakeLog writes back an extent of a fixed size whenever it is asked to.
type fakeLog struct {
	Tracker
	bytes   int64
	failure error
}

func (l *fakeLog) WriteBack(bypass bool) (Extent, error) {
	return Extent{Bytes: l.bytes, Uncached: bypass}, nil
}

func (l *fakeLog) Err() error { return l.failure }

// grow makes the log due several times, and returns the first error of its write-back.
func (l *fakeLog) grow(times int) (err error) {
	for range times {
		l.Appended(0, directBytes, true)
		for _, t := range l.manager.takeDue() {
			err = errors.Join(err, l.manager.writeBack(t))
		}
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

func TestOnlyAFollowerInABurstBypassesTheCache(t *testing.T) {
	for name, tt := range map[string]struct {
		then func(*fakeLog)
		want bool
	}{
		"the burst continues":             {func(*fakeLog) { time.Sleep(burstGrace - 1) }, true},
		"the burst has ended":             {func(*fakeLog) { time.Sleep(burstGrace) }, false},
		"a reader appears":                {func(l *fakeLog) { l.Read(0) }, false},
		"it becomes the leader":           {func(l *fakeLog) { l.Appended(0, directBytes, false) }, false},
		"the commit log has its own disk": {func(l *fakeLog) { l.manager.fsys, l.manager.paths = disk.OS{}, Paths{t.TempDir(), "/dev"} }, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLog(&evictingFS{}, Config{Enabled: true, BurstBytes: 1}, 1)
			if err := l.grow(3); err != nil || !l.uncached.Load() {
				t.Fatalf("a burst uses the cache: %v", err)
			}
			tt.then(l)
			if l.manager.bypasses(&l.Tracker) != tt.want {
				t.Errorf("%s: got %v", name, !tt.want)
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
				l.manager.burst.add(Extent{Bytes: 100}, &l.Tracker)
				l.manager.burst.add(Extent{Bytes: 100}, &l.Tracker)
				if err := l.grow(1); !errors.Is(err, tt.evictErr) || fsys.calls != tt.wantCalls {
					t.Errorf("got %v after %d evictions, want %v after %d", err, fsys.calls, tt.evictErr, tt.wantCalls)
				}
			})
		})
	}
}
