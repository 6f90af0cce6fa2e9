package pagecache

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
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
				cache, log := newBurst(tt.limit), &Tracker{}
				var evicted []int64
				for end := int64(10); end <= 60; end += 10 {
					log.readers.note(end)    // a reader at the end of the log
					cache.add(Extent{}, log) // write-back found nothing new
					cache.add(Extent{Bytes: 100, End: end}, log)
					for e, ok := cache.nextEviction(); ok; e, ok = cache.nextEviction() {
						evicted = append(evicted, e.End)
					}
					if end == 30 && tt.read != noRead {
						log.readers.note(tt.read)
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

func TestFollowersWithoutReadersHaveASmallerWindow(t *testing.T) {
	const limit, window = 200 * followerShare, 1250 * time.Millisecond
	for _, tt := range []struct {
		name        string
		gap         time.Duration // between extents
		leader      bool          // the other log is a leader
		read        bool          // a consumer reads the other log's first record after the third extent
		wantEvicted []int64       // by end offset; the even ones belong to a log with a reader
	}{
		{"a burst", window/2 - 1, false, false, []int64{1, 3, 5}},
		{"too slow for a burst", window / 2, false, false, nil},
		{"a leader waits for its consumers", 0, true, false, nil},
		{"a consumer appears", 0, false, true, []int64{1}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cache, logs := newBurst(limit), [2]Tracker{}
				logs[0].readers.note(0)
				logs[1].follower.Store(!tt.leader)
				var evicted []int64
				for end := int64(1); end <= 8; end++ {
					cache.add(Extent{Bytes: 100, End: end}, &logs[end%2])
					for e, ok := cache.nextEviction(); ok; e, ok = cache.nextEviction() {
						evicted = append(evicted, e.End)
					}
					if end == 3 && tt.read {
						logs[1].readers.note(0)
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
