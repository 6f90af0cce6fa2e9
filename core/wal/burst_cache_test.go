package wal

import (
	"errors"
	"log/slog"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/wal/disk"
)

func TestBurstCache(t *testing.T) {
	const noRead = -1
	for _, tt := range []struct {
		name        string
		limit       int64
		read        int64         // the offset read after the third extent
		pause, gap  time.Duration // after that read; between extents
		wantEvicted []int64       // by end offset
	}{
		{"a burst keeps its newest bytes", 200, noRead, 0, 0, []int64{10, 20, 30, 40}},
		{"a partial extent stays", 201, noRead, 0, 0, []int64{10, 20, 30}},
		{"disabled", 0, noRead, 0, 0, nil},
		{"just fast enough", 200, noRead, 0, burstTime/2 - 1, []int64{10, 20, 30, 40}},
		{"too slow for a burst", 200, noRead, 0, burstTime / 2, nil},
		{"a reader within the window", 200, 10, 0, 0, []int64{10, 20, 30, 40}},
		{"a lagging reader", 200, 9, 0, 0, []int64{10}},
		{"a reader that lagged recently", 200, 9, readGrace - 1, 0, []int64{10}},
		{"a reader that lagged long ago", 200, 9, readGrace, 0, []int64{10, 40}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cache, log := newBurstCache(tt.limit), &Participant{}
				var evicted []int64
				for end := int64(10); end <= 60; end += 10 {
					log.NoteRead(end)                 // a reader at the end of the log
					cache.add(Extent{}, &log.readers) // write-back found nothing new
					cache.add(Extent{Bytes: 100, End: end}, &log.readers)
					for e, ok := cache.nextEviction(); ok; e, ok = cache.nextEviction() {
						evicted = append(evicted, e.End)
					}
					if end == 30 && tt.read != noRead {
						log.NoteRead(tt.read)
						time.Sleep(tt.pause)
					}
					time.Sleep(tt.gap)
				}
				if !slices.Equal(evicted, tt.wantEvicted) {
					t.Errorf("evicted %v, want %v", evicted, tt.wantEvicted)
				}
			})
		})
	}
}

func TestLogsWithoutReadersHaveASmallerWindow(t *testing.T) {
	const limit, window = 200 * unreadShare, 1250 * time.Millisecond
	for _, tt := range []struct {
		name        string
		gap         time.Duration // between extents
		read        bool          // a consumer reads the other log's first record after the third extent
		wantEvicted []int64       // by end offset; the even ones belong to a log with a reader
	}{
		{"a burst", window/2 - 1, false, []int64{1, 3, 5}},
		{"too slow for a burst", window / 2, false, nil},
		{"a consumer appears", 0, true, []int64{1}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cache, logs := newBurstCache(limit), [2]Participant{}
				logs[0].NoteRead(0)
				var evicted []int64
				for end := int64(1); end <= 8; end++ {
					cache.add(Extent{Bytes: 100, End: end}, &logs[end%2].readers)
					for e, ok := cache.nextEviction(); ok; e, ok = cache.nextEviction() {
						evicted = append(evicted, e.End)
					}
					if end == 3 && tt.read {
						logs[1].NoteRead(0)
					}
					time.Sleep(tt.gap)
				}
				if !slices.Equal(evicted, tt.wantEvicted) {
					t.Errorf("evicted %v, want %v", evicted, tt.wantEvicted)
				}
			})
		})
	}
}

func TestOnlyABurstWithoutReadersIsUnread(t *testing.T) {
	for _, tt := range []struct {
		name       string
		read       bool          // a reader at the end of the log precedes the burst
		before     time.Duration // between that read and the burst
		gap, after time.Duration // between extents; after the last one
		want       bool
	}{
		{"a burst", false, 0, 0, burstGrace - 1, true},
		{"a burst that has ended", false, 0, 0, burstGrace, false},
		{"too slow for a burst", false, 0, burstTime, 0, false},
		{"a recent reader", true, readGrace - 1, 0, 0, false},
		{"a reader long ago", true, readGrace, 0, 0, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cache, log := newBurstCache(100), &Participant{}
				if tt.read {
					log.NoteRead(0)
				}
				time.Sleep(tt.before)
				equal(t, "unread before the burst", log.readers.unread(), false)
				for range 2 {
					time.Sleep(tt.gap)
					cache.add(Extent{Bytes: 100, Uncached: true}, &log.readers)
					if e, ok := cache.nextEviction(); ok {
						t.Errorf("evicted %+v, which is not cached", e)
					}
				}
				time.Sleep(tt.after)
				equal(t, "unread", log.readers.unread(), tt.want)
				log.NoteRead(0)
				equal(t, "unread after a read", log.readers.unread(), false)
			})
		})
	}
}

// bursting is a log whose every write-back belongs to a burst.
type bursting struct {
	member
	unread chan bool
}

func (b *bursting) WriteBack(unread bool) (Extent, error) {
	b.unread <- unread
	return Extent{Bytes: 1, Uncached: true}, nil
}

func TestASeparateDataDiskKeepsThePageCache(t *testing.T) {
	apart, err := os.MkdirTemp("/dev/shm", "quorate-") //nolint:usetesting // t.TempDir cannot choose the file system
	if err != nil {
		t.Skipf("SKIPPED a separate wal.dir: %v", err)
	}
	defer os.RemoveAll(apart)
	if !disk.Separate(disk.OS{}, t.TempDir(), apart) {
		t.Skip("SKIPPED a separate wal.dir: /dev/shm also holds the temporary directory")
	}
	for _, dir := range []string{t.TempDir(), apart} {
		cfg := DefaultCommitConfig()
		cfg.DataDir, cfg.Dir, cfg.BurstCacheBytes = t.TempDir(), dir, 1
		synctest.Test(t, func(t *testing.T) {
			c, err := OpenCommitter(cfg, flatLogs{}, slog.New(slog.DiscardHandler))
			check(t, err)
			log := &bursting{member: member{t: t, Participant: c.Join(Owner{}, cfg.DataDir)}, unread: make(chan bool)}
			check(t, log.Attach(log, NoPoint))
			var unread bool
			for range 3 {
				log.Grew(0, uncachedBytes, true)
				unread = <-log.unread
			}
			equal(t, "unread, with the commit log in "+dir, unread, dir != apart)
			synctest.Wait()
			log.Grew(0, WriteBackBytes, true)
			equal(t, "bytes due after half a direct write", log.writeBack.due.Load(), 0)
			check(t, c.Close())
		})
	}
}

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
		{"the commit log has failed", broken, nil, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fsys, cache := &evictingFS{err: tt.evictErr}, newBurstCache(100)
				for range 3 {
					cache.add(Extent{Bytes: 100}, &readers{})
				}
				c := &Committer{fsys: fsys, failure: tt.failure}
				if err := c.evict(&cache); !errors.Is(err, tt.evictErr) || fsys.calls != tt.wantCalls {
					t.Errorf("got %v after %d evictions, want %v after %d", err, fsys.calls, tt.evictErr, tt.wantCalls)
				}
			})
		})
	}
}
