package filecache

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk/disktest"
)

// stream appends whole buffers, and has each written.
func (p *pooled) stream(buffers int) {
	for range buffers {
		p.add(MaxTail)
		p.route(DirectKept)
	}
}

func TestPoolKeepsTheNewestBytes(t *testing.T) {
	p := newPooled(t)
	p.stream(3 * testPool)
	oldest := p.end() - testPool*MaxTail
	if !p.InPool(oldest, p.end()) || p.InPool(oldest-1, oldest) || p.cache.Stats().PoolBytes != testPool*MaxTail {
		t.Errorf("the pool has %d bytes, which are not exactly the newest", p.cache.Stats().PoolBytes)
	}
	if n := len(p.handle.Load().burst.Load().parts); n > testPool+1 {
		t.Errorf("the file remembers %d parts", n)
	}
	p.expect(0)
}

func TestKeptBytesOutlastAPauseInTheBurst(t *testing.T) {
	p := newPooled(t)
	p.add(MaxTail + 10)
	p.route(Cached)
	p.add(20)
	p.route(DirectKept)
	p.add(30)
	if !p.InPool(0, MaxTail+10) || p.InPool(MaxTail, p.end()) || !p.InPool(p.end()-30, p.end()) {
		t.Error("the pool must have everything but the pause")
	}
	p.expect(30)
}

func TestAppendsPassOverALentBuffer(t *testing.T) {
	p := newPooled(t)
	p.stream(2)
	lent := p.handle.Load().Lend(10, MaxTail, func(pieces [][]byte) {
		p.stream(2 * testPool)
		if !bytes.Equal(slices.Concat(pieces...), p.content[10:MaxTail]) {
			t.Error("an append has overwritten lent bytes")
		}
	})
	if !lent || !p.InPool(p.end()-MaxTail, p.end()) {
		t.Errorf("lent: %v; the appends must have stayed in the pool", lent)
	}
	p.expect(0)
}

func TestFilesInThePoolKeepRoomToGrow(t *testing.T) {
	c, fsys := NewWithPool(100, testPool*MaxTail), disktest.New()
	var admitted []*pooled
	for i := range 2 * testPool {
		p := inBurst(t, c.LazyCreate(fsys, fmt.Sprint("/", i)))
		if p.add(1); p.InPool(0, 1) {
			admitted = append(admitted, p)
		}
	}
	if len(admitted) != 9 {
		t.Fatalf("%d files were admitted, want 9", len(admitted))
	}
	admitted[0].add(3 * MaxTail)
	admitted[0].expect(3*MaxTail + 1)
}

func TestIdlePoolFreesItsMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPooled(t)
		p.stream(testPool)
		p.route(Cached)
		for _, want := range []int64{testPool * MaxTail, 0} {
			time.Sleep(poolIdleTime - 1)
			check(t, p.cache.FlushSlow())
			if got := p.cache.Stats().PoolBytes; got != want || p.InPool(0, 1) != (want > 0) {
				t.Errorf("the pool has %d bytes, want %d", got, want)
			}
		}
		region := p.cache.pool.regions[0]
		if runtime.GOOS == "linux" && bytes.Count(region, []byte{0}) != len(region) { // freed pages read as zeros
			t.Error("the memory was not returned")
		}
		p.route(DirectKept)
		p.stream(2)
		p.expect(0)
	})
}
