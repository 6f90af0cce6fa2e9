package writeback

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
				cache, log := window{limit: tt.limit}, &Tracker{}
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

func TestMeter(t *testing.T) {
	const sample, sampleTime = 100, burstTime / samples
	for _, tt := range []struct {
		name       string
		limit      int64
		gap, after time.Duration // between the two halves of a sample; after it
		want       bool
	}{
		{"just fast enough", sample * samples, sampleTime - 1, 0, true},
		{"too slow", sample * samples, sampleTime, 0, false},
		{"a short pause", sample * samples, 0, sampleTime + burstGrace - 1, true},
		{"the burst has ended", sample * samples, 0, sampleTime + burstGrace, false},
		{"half a sample", 2 * sample * samples, 0, 0, false},
		{"disabled", 0, 0, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newMeter(tt.limit)
			time.Sleep(time.Hour)
			m.add(1) // the idle hour must not count against the next sample
			m.add(sample / 2)
			time.Sleep(tt.gap)
			m.add(sample / 2)
			time.Sleep(tt.after)
			if got := m.fasterThan(burstTime); got != tt.want {
				t.Errorf("%s: got %v", tt.name, got)
			}
		})
	}
}
