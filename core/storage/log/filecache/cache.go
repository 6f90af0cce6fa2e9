package filecache

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"golang.org/x/sync/semaphore"

	"github.com/quorate/quorate/core/storage/disk"
)

// When only files with unsynced writes can be evicted, they are closed in batches of syncBatch,
// with up to syncParallel concurrent syncs.
const (
	syncBatch    = 64
	syncParallel = 8
)

// Cache bounds how many files are open. A nil *Cache has no limit, and buffers no appends.
type Cache struct {
	limit int

	mu   sync.Mutex // never held during I/O
	open []*File    // files with a handle, unordered
	hand int        // position of the clock eviction algorithm

	tails tailMemory
	pool  pool

	opens, evictions, syncs atomic.Int64
}

// New returns a cache that keeps up to limit files open, and at least one. Held files are never
// closed, so the limit may be exceeded temporarily. The cache has no pool, so all appends go through the page cache.
func New(limit int) *Cache { return NewWithPool(limit, 0) }

// NewWithPool is like New, with a pool of up to poolBytes for bursts. The descriptors that are kept for direct writes add at
// most a sixteenth to the limit.
func NewWithPool(limit int, poolBytes int64) *Cache {
	return &Cache{
		limit: max(1, limit),
		pool:  pool{size: int(poolBytes / MaxTail), descriptors: limit / 16, inFlight: semaphore.NewWeighted(maxInFlight)},
	}
}

// Stats holds a cache's counters.
type Stats struct {
	Open      int   // number of open files
	Limit     int   // maximum number of open files
	Opens     int64 // total number of opens
	Evictions int64 // files closed to make room
	Syncs     int64 // evicted files that had to be synced first
	PoolBytes int64 // size of the pool's buffers that hold records
}

// Stats returns the current counters.
func (c *Cache) Stats() Stats {
	poolBytes := c.pool.bytes()
	c.mu.Lock()
	defer c.mu.Unlock()
	return Stats{len(c.open), c.limit, c.opens.Load(), c.evictions.Load(), c.syncs.Load(), poolBytes}
}

// WriteThrough sets whether Append writes immediately. Files that already have a buffer keep using
// it until Flush.
func (c *Cache) WriteThrough(on bool) { c.tails.withheld.Store(on) }

// Flush writes the buffered appends of all files, and frees their buffers.
func (c *Cache) Flush() error { return c.flush((*Handle).unbuffer) }

// FlushSlow is Flush for the files that are idle, or have not written what they had buffered at the previous
// call. Busy files keep their buffers, which would have to grow again through small writes. Syncs still
// free them, so that other files get a share of the budget. A file in the pool counts as busy while it keeps growing.
// FlushSlow also frees the memory of an idle pool.
func (c *Cache) FlushSlow() error {
	c.pool.trim()
	return c.flush((*Handle).flushSlow)
}

func (c *Cache) flush(do func(*Handle) error) error {
	if c.tails.used.Load() == 0 && c.pool.idle() {
		return nil
	}
	c.mu.Lock()
	open := slices.Clone(c.open)
	c.mu.Unlock()
	for _, f := range open {
		if err := f.ifBuffering(do); err != nil {
			return err
		}
	}
	return nil
}

// openFile opens a file. If the process is out of descriptors, it first closes other files.
func (c *Cache) openFile(fsys disk.FS, name string, flag int) (disk.File, error) {
	f, err := fsys.OpenFile(name, flag)
	for tries := 0; c != nil && tries < 3 && (errors.Is(err, unix.EMFILE) || errors.Is(err, unix.ENFILE)); tries++ {
		c.evict(syncBatch)
		f, err = fsys.OpenFile(name, flag)
	}
	return f, err
}

// add counts a file that was opened, and closes others if there are too many. The
// caller holds f.mu and has a hold on its handle.
func (c *Cache) add(f *File) {
	if c == nil {
		return
	}
	c.opens.Add(1)
	c.mu.Lock()
	f.slot = int32(len(c.open))
	c.open = append(c.open, f)
	over := len(c.open) - c.limit
	c.mu.Unlock()
	if over > 0 {
		c.evict(over)
	}
}

// remove is the opposite of add. The caller holds f.mu.
func (c *Cache) remove(f *File) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	last := c.open[len(c.open)-1]
	c.open[f.slot], last.slot = last, f.slot
	c.open[len(c.open)-1] = nil
	c.open = c.open[:len(c.open)-1]
}

// evict closes up to n files that are not held. It prefers files without unsynced writes, and
// otherwise syncs and closes a batch.
func (c *Cache) evict(n int) {
	for _, f := range c.victims(n, false) {
		if f.evict(false) {
			c.evictions.Add(1)
			n--
		}
	}
	if n <= 0 {
		return
	}
	victims := c.victims(max(n, syncBatch), true)
	var g errgroup.Group
	g.SetLimit(syncParallel)
	if len(victims) < syncBatch { // a small cache cannot fill a batch
		g.SetLimit(1)
	}
	for _, f := range victims {
		g.Go(func() error {
			if f.evict(true) {
				c.evictions.Add(1)
			}
			return nil
		})
	}
	_ = g.Wait() // a file keeps its own error
}

// victims chooses up to n files with the clock algorithm: a file used since the hand last passed is
// spared once. If dirty is set, it includes files with unsynced writes.
func (c *Cache) victims(n int, dirty bool) []*File {
	c.mu.Lock()
	defer c.mu.Unlock()
	var found []*File
	for left := 2 * len(c.open); left > 0 && len(found) < n; left-- {
		if c.hand >= len(c.open) {
			c.hand = 0
		}
		f := c.open[c.hand]
		c.hand++
		if !dirty && f.dirty.Load() || f.failed.Load() != nil {
			continue
		}
		if f.used.Swap(false) || slices.Contains(found, f) {
			continue
		}
		found = append(found, f)
	}
	return found
}
