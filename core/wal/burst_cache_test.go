package wal

import (
	"errors"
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
