package log

import (
	"errors"
	"math"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/wal"
)

// evictionsFS records evictions, in units of writeBackBytes.
type evictionsFS struct {
	*disktest.FS
	mu    sync.Mutex
	units map[string][]int64
	err   error
}

func (f *evictionsFS) Evict(name string, off, n int64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for at := off; at < off+n; at += writeBackBytes {
		f.units[name] = append(f.units[name], at/writeBackBytes)
	}
	return f.err
}

// burst is a node with two logs whose evictions are recorded.
type burst struct {
	t     *testing.T
	fsys  *evictionsFS
	logs  []*Log
	close func() error
}

// onBurst runs test with a burst cache of the given number of units.
func onBurst(t *testing.T, units int64, test func(*testing.T, *burst)) {
	synctest.Test(t, func(t *testing.T) {
		b := &burst{t: t, fsys: &evictionsFS{FS: disktest.New(), units: map[string][]int64{}}}
		b.open(units)
		test(t, b)
		if err := b.close(); !errors.Is(err, b.fsys.err) {
			t.Errorf("close: got %v, want %v", err, b.fsys.err)
		}
	})
}

func (b *burst) open(units int64) {
	w := openCached(b.t, b.fsys, 2, units*writeBackBytes)
	b.logs, b.close = w.logs, w.close
}

// growTo grows a log that has a reader at its end to size units, and checks its evictions.
func (b *burst) growTo(log int, size int64, want ...int64) {
	b.t.Helper()
	b.logs[log].pub.pages.Read(math.MaxInt64)
	grow(b.t, b.logs[log], size*writeBackBytes)
	b.expectEvicted(log, want...)
}

// expectEvicted checks which units of a log were evicted since the last check.
func (b *burst) expectEvicted(log int, want ...int64) {
	b.t.Helper()
	name := b.logs[log].pub.view.Load().active().name()
	b.fsys.mu.Lock()
	defer b.fsys.mu.Unlock()
	if got := b.fsys.units[name]; !slices.Equal(got, want) {
		b.t.Errorf("log %d with %d units: evicted %v, want %v", log, b.logs[log].Size()/writeBackBytes, got, want)
	}
	delete(b.fsys.units, name)
}

func TestBurstKeepsTheNewestBytesOfAllLogs(t *testing.T) {
	onBurst(t, 2, func(_ *testing.T, b *burst) {
		b.growTo(0, 2)
		b.growTo(0, 4, 0, 1)
		b.growTo(1, 4, 0, 1)
		b.growTo(0, 4, 2, 3)
	})
}

func TestBurstWithoutReadersIsEvictedOnlyFromAFollower(t *testing.T) {
	onBurst(t, 2, func(t *testing.T, b *burst) {
		follower, leader := b.logs[0], b.logs[1]
		grow(t, leader, 3*writeBackBytes)
		b.expectEvicted(1)
		leader.pub.pages.Init(nil, nil, 0) // so that copying does not count as a read
		for follower.End() < leader.End() {
			batch, err := leader.Read(follower.End(), leader.End(), 1, true)
			if err == nil {
				_, err = follower.AppendAsFollower(batch, &wal.Reservation{})
			}
			synctest.Wait()
			if err != nil {
				t.Fatal(err)
			}
		}
		b.expectEvicted(0, 0)
	})
}

func TestBurstCacheWithoutALimit(t *testing.T) {
	onBurst(t, 0, func(_ *testing.T, b *burst) { b.growTo(0, 4) })
}

func TestSlowWritesStayCached(t *testing.T) {
	onBurst(t, 2, func(_ *testing.T, b *burst) {
		b.growTo(0, 2)
		<-time.After(5 * time.Second)
		b.growTo(0, 5, 2)
	})
}

//test:omit race:gate
func TestLaggingReaderKeepsItsLogCached(t *testing.T) {
	read := func(l *Log, from int64) error {
		_, err := l.Read(from, l.End(), 1, true)
		return err
	}
	span := func(l *Log, from int64) error {
		s, err := l.Span(from, l.End(), 1, true)
		if s != nil {
			s.Release()
		}
		return err
	}
	for _, fetch := range []func(*Log, int64) error{read, span} {
		onBurst(t, 2, func(t *testing.T, b *burst) {
			b.growTo(0, 1)
			second := b.logs[0].End()
			b.growTo(0, 3, 0)
			inWindow := fetch(b.logs[0], second)
			b.growTo(0, 4, 1)
			if err := errors.Join(inWindow, fetch(b.logs[0], second)); err != nil {
				t.Error(err)
			}
			b.growTo(0, 6)
			b.growTo(1, 4, 0, 1)
			<-time.After(time.Minute)
			b.growTo(0, 9, 6)
		})
	}
}

func TestEarlierBytesAreNotPartOfABurst(t *testing.T) {
	onBurst(t, 0, func(t *testing.T, b *burst) {
		b.growTo(0, 3)
		if err := b.close(); err != nil {
			t.Fatal(err)
		}
		b.open(2)
		b.growTo(0, 6, 3)
	})
}

func TestWriteErrorFoundByEvictionIsFinal(t *testing.T) {
	onBurst(t, 1, func(t *testing.T, b *burst) {
		b.fsys.err = unix.EIO
		b.growTo(0, 2, 0)
		if err := b.logs[1].Err(); !errors.Is(err, unix.EIO) {
			t.Errorf("got %v, want %v", err, unix.EIO)
		}
	})
}
