package filecache

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
)

// testPool is the size of the tests' pools, in buffers. Twelve may be busy.
const testPool = 16

// pooled is a file in a burst, and everything that was appended to it.
type pooled struct {
	*File
	t       *testing.T
	stored  disk.File // what has been written
	content []byte
	random  *rand.ChaCha8
}

func newPooled(t *testing.T) *pooled {
	return inBurst(t, NewWithPool(1, testPool*MaxTail).LazyCreate(disktest.New(), "/f"))
}

func inBurst(t *testing.T, f *File) *pooled {
	t.Cleanup(func() { check(t, f.Close()) })
	check(t, f.Create())
	p := &pooled{File: f, t: t, stored: f.handle.Load().file, random: rand.NewChaCha8([32]byte{})}
	p.route(DirectKept)
	return p
}

func (p *pooled) route(r Route) {
	_, err := p.WriteBack(r)
	check(p.t, err)
}

func (p *pooled) end() int64 { return int64(len(p.content)) }

func (p *pooled) add(n int) {
	b := make([]byte, n)
	_, _ = p.random.Read(b) // never fails
	check(p.t, p.Append(b, p.end()))
	p.content = append(p.content, b...)
}

// expect checks that readers see every append, and that the last unwritten bytes are not in the file.
func (p *pooled) expect(unwritten int) {
	p.t.Helper()
	got := make([]byte, len(p.content))
	if _, err := p.ReadAt(got, 0); err != nil || !bytes.Equal(got, p.content) {
		p.t.Errorf("readers get the wrong bytes: %v", err)
	}
	if size, err := p.stored.Size(); err != nil || len(p.content)-int(size) != unwritten {
		p.t.Errorf("%d bytes are unwritten, want %d: %v", len(p.content)-int(size), unwritten, err)
	}
}

func TestWhatEachCallWritesFromThePool(t *testing.T) {
	const size = 2*MaxTail + 3*disk.BlockSize + 5
	for name, tt := range map[string]struct {
		do        func(*pooled) error
		unwritten int
		inPool    bool
	}{
		"write-back":       {func(p *pooled) error { p.route(DirectKept); return nil }, 3*disk.BlockSize + 5, true},
		"the burst's end":  {func(p *pooled) error { p.route(Cached); return nil }, 0, true},
		"a sync of blocks": {(*pooled).SyncBlocks, 5, true},
		"a sync":           {(*pooled).Sync, 0, true},
		"a flush":          {(*pooled).Flush, 0, true},
		"a full disk":      {func(p *pooled) error { return p.cache.Flush() }, 0, true},
		"a truncation":     {func(p *pooled) error { return p.Truncate(size) }, 0, false},
		"an overwrite": {func(p *pooled) error {
			p.content[7]++
			_, err := p.WriteAt(p.content[7:8], 7)
			return err
		}, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPooled(t)
			p.add(size)
			p.expect(size)
			check(t, tt.do(p))
			p.expect(tt.unwritten)
			if got := p.InPool(0, size); got != tt.inPool {
				t.Errorf("in the pool: %v, want %v", got, tt.inPool)
			}
		})
	}
}

// queueingFile is a file whose writes take a while. It measures how many bytes are being written to all such files at once.
type queueingFile struct {
	disk.File
	queue *diskQueue
}

type diskQueue struct {
	mu            sync.Mutex
	bytes, atMost int
}

func (q *diskQueue) add(bytes int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.bytes += bytes
	q.atMost = max(q.atMost, q.bytes)
}

func (f queueingFile) WritevAt(pieces [][]byte, at int64) (int64, error) {
	size := len(slices.Concat(pieces...))
	f.queue.add(size)
	defer f.queue.add(-size)
	time.Sleep(time.Millisecond)
	return f.File.WritevAt(pieces, at)
}

func TestDirectWritesKeepTheDisksQueueShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files, size = 4, 2*maxInFlight + disk.BlockSize
		fsys, c := disktest.New(), NewWithPool(files, 2*files*size)
		var queue diskQueue
		var syncs sync.WaitGroup
		for i := range files {
			p := inBurst(t, c.LazyCreate(fsys, fmt.Sprint("/", i)))
			p.add(size)
			p.handle.Load().file = queueingFile{p.stored, &queue}
			syncs.Go(func() {
				check(t, p.SyncBlocks())
				p.expect(0)
			})
		}
		syncs.Wait()
		if queue.atMost != maxInFlight {
			t.Errorf("up to %d bytes were being written at once, want %d", queue.atMost, maxInFlight)
		}
	})
}

func TestSendfileIsRefusedForBytesThatOnlyThePoolHas(t *testing.T) {
	p := inBurst(t, NewWithPool(1, testPool*MaxTail).LazyCreate(disk.OS{}, filepath.Join(t.TempDir(), "f")))
	p.add(MaxTail + 1)
	check(t, p.SyncBlocks())
	_, written := p.handle.Load().Conn(MaxTail)
	if _, unwritten := p.handle.Load().Conn(p.end()); !written || (unwritten && p.InPool(0, 1)) {
		t.Errorf("offered for written bytes: %v; for unwritten ones: %v", written, unwritten)
	}
}

func TestEvictionSyncsWhatSyncBlocksHasLeft(t *testing.T) {
	fsys, c := disktest.New(), NewWithPool(1, testPool*MaxTail)
	p := inBurst(t, c.LazyCreate(fsys, "/f"))
	p.add(MaxTail + 5)
	check(t, p.SyncBlocks())
	check(t, c.Lazy(fsys, "/other").Create())
	if got, err := disk.ReadFile(fsys, "/f"); !bytes.Equal(got, p.content) || c.pool.busy > 0 {
		t.Errorf("the file has %d of %d bytes (%v); the pool is in use: %v", len(got), p.end(), err, c.pool.busy > 0)
	}
}

func TestFileLeavesThePool(t *testing.T) {
	for name, cause := range map[string]func(*pooled){
		"too many buffers are busy": func(p *pooled) { p.add(testPool * MaxTail) },
		"the disk is nearly full": func(p *pooled) {
			p.cache.WriteThrough(true)
			check(t, p.cache.Flush())
			p.route(DirectKept)
		},
		"it grows slowly": func(p *pooled) {
			check(t, p.cache.FlushSlow())
			p.add(minGrowth - 1)
			check(t, p.cache.FlushSlow())
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPooled(t)
			p.add(MaxTail + 1)
			cause(p)
			p.add(1)
			if p.cache.pool.busy > 0 || p.InPool(p.end()-1, p.end()) {
				t.Error("the file still uses the pool")
			}
			check(t, p.Flush())
			p.expect(0)
		})
	}
}

func TestFlushSlowSparesAGrowingFile(t *testing.T) {
	p := newPooled(t)
	for range 3 {
		p.add(minGrowth)
		check(t, p.cache.FlushSlow())
	}
	p.expect(3 * minGrowth)
}

func TestFollowerWithoutReadersReusesItsBuffers(t *testing.T) {
	p := newPooled(t)
	for range 3 * testPool {
		p.route(Direct)
		p.add(MaxTail)
	}
	p.expect(MaxTail)
	if got := p.cache.Stats().PoolBytes; got != MaxTail {
		t.Errorf("the pool holds %d bytes, want one buffer", got)
	}
}

func TestDirectDescriptorIsKeptOnlyInThePool(t *testing.T) {
	const enough = 16
	for limit, keeps := range map[int]bool{enough: true, enough - 1: false} {
		for _, leave := range []func(*File) error{func(f *File) error { return f.cache.Flush() }, (*File).Close} {
			name := filepath.Join(t.TempDir(), "f")
			p := inBurst(t, NewWithPool(limit, testPool*MaxTail).LazyCreate(disk.OS{}, name))
			p.add(MaxTail + 1)
			direct, err := p.WriteBack(DirectKept)
			check(t, err)
			want := 1
			if keeps && direct {
				want = 2
			}
			if got := descriptorsOf(t, name); got > want || (runtime.GOOS == "linux" && got != want) {
				t.Errorf("limit %d: %d descriptors during a burst, want %d", limit, got, want)
			}
			check(t, leave(p.File))
			if got := descriptorsOf(t, name); got > 1 || (p.closed && got > 0) {
				t.Errorf("limit %d: %d descriptors remain", limit, got)
			}
		}
	}
}

func descriptorsOf(t *testing.T, name string) (n int) {
	file, err := os.Stat(name)
	check(t, err)
	all, err := filepath.Glob("/proc/self/fd/*")
	check(t, err)
	for _, fd := range all {
		if open, err := os.Stat(fd); err == nil && os.SameFile(file, open) {
			n++
		}
	}
	return n
}

// interruptedFile calls during in the middle of its first write.
type interruptedFile struct {
	disk.File
	written atomic.Bool
	during  func()
}

func (f *interruptedFile) WritevAt(pieces [][]byte, at int64) (int64, error) {
	if !f.written.Swap(true) {
		f.during()
	}
	return f.File.WritevAt(pieces, at)
}

func TestAppendsAndReadsContinueDuringADirectWrite(t *testing.T) {
	p := newPooled(t)
	p.add(MaxTail + 1)
	p.handle.Load().file = &interruptedFile{File: p.stored, during: func() {
		p.add(MaxTail)
		p.expect(2*MaxTail + 1)
	}}
	p.route(DirectKept)
	p.expect(MaxTail + 1)
}

// A write through the page cache that overlaps a direct write in time can make the kernel fail the file.
func TestOtherWritesWaitForADirectWrite(t *testing.T) {
	for name, write := range map[string]func(*pooled) error{
		"sync": (*pooled).Sync,
		"append": func(p *pooled) error {
			p.content = append(p.content, make([]byte, MaxTail)...)
			return p.Append(make([]byte, MaxTail), p.end()-MaxTail)
		},
	} {
		p := newPooled(t)
		p.add(MaxTail)
		done := make(chan error, 1)
		p.handle.Load().file = &interruptedFile{File: p.stored, during: func() {
			go func() { done <- write(p) }()
			for len(done) == 0 && !waitsForAMutex("TestOtherWritesWaitForADirectWrite") {
				runtime.Gosched()
			}
			if len(done) > 0 {
				t.Fatalf("%s overtook the direct write", name)
			}
		}}
		p.route(Cached)
		check(t, <-done)
		p.expect(0)
	}
}

// waitsForAMutex reports whether a goroutine within function is blocked on a mutex.
func waitsForAMutex(function string) bool {
	stacks := make([]byte, 1<<20)
	return slices.ContainsFunc(strings.Split(string(stacks[:runtime.Stack(stacks, true)]), "\n\n"), func(stack string) bool {
		return strings.Contains(stack, "[sync.Mutex.Lock") && strings.Contains(stack, function)
	})
}

func TestFailedDirectWriteIsPermanentAndStaysReadable(t *testing.T) {
	for _, route := range []Route{DirectKept, Cached} {
		p := newPooled(t)
		p.add(MaxTail + 1)
		p.handle.Load().file = fullFile{p.stored}
		_, first := p.WriteBack(route)
		p.handle.Load().file = p.stored
		_, second := p.WriteBack(DirectKept)
		for i, err := range []error{first, second, p.Append([]byte("a"), p.end()), p.Flush(), p.Truncate(0), p.SyncBlocks(), p.Sync()} {
			if !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("call %d: %v, want ENOSPC", i, err)
			}
		}
		p.expect(MaxTail + 1)
		check(t, p.Close())
		if p.cache.pool.busy > 0 {
			t.Error("a closed file keeps its buffers")
		}
	}
}

// TestPoolAndFileAgree lets files compete for a small pool, and compares every way of reading with what was appended.
func TestPoolAndFileAgree(t *testing.T) {
	for seed := range uint64(4) {
		random, c, dir := rand.New(rand.NewPCG(seed, 1)), NewWithPool(3, testPool*MaxTail), t.TempDir()
		var files []*pooled
		for i := range 3 {
			files = append(files, inBurst(t, c.LazyCreate(disk.OS{}, filepath.Join(dir, fmt.Sprint(i)))))
		}
		for step := range 400 {
			p := files[random.IntN(len(files))]
			p.change(random)
			if err := p.compare(random); err != nil {
				t.Fatalf("seed %d, step %d: %v", seed, step, err)
			}
		}
		check(t, c.Flush())
		for _, p := range files {
			if got, err := os.ReadFile(p.name); err != nil || !bytes.Equal(got, p.content) {
				t.Errorf("seed %d: the file differs: %v", seed, err)
			}
		}
		if c.pool.busy > 0 || len(c.pool.free)+len(c.pool.kept) != c.pool.made {
			t.Errorf("seed %d: of %d buffers, %d are free and %d kept", seed, c.pool.made, len(c.pool.free), len(c.pool.kept))
		}
	}
}

func (p *pooled) change(random *rand.Rand) {
	switch n := random.IntN(100); {
	case n < 5:
		p.add(int(MaxTail - p.end()%MaxTail))
	case n < 70:
		p.add(1 + random.IntN(1<<(10+random.IntN(11))))
	case n < 88:
		p.route([]Route{Cached, Direct, DirectKept, DirectKept, DirectKept}[random.IntN(5)])
	case n < 92:
		check(p.t, p.SyncBlocks())
	case n < 95:
		check(p.t, p.Flush())
	case n < 97:
		check(p.t, p.cache.FlushSlow())
	default:
		p.content = p.content[:max(0, p.end()-random.Int64N(2*MaxTail))]
		check(p.t, p.Truncate(p.end()))
	}
}

// compare reads a range near the end.
func (p *pooled) compare(random *rand.Rand) error {
	if p.end() == 0 {
		return nil
	}
	from := max(0, p.end()-1-random.Int64N(1<<(12+random.IntN(11))))
	to := from + 1 + random.Int64N(p.end()-from)
	want, got := p.content[from:to], make([]byte, to-from)
	if _, err := p.ReadAt(got, from); err != nil || !bytes.Equal(got, want) {
		return errors.Join(fmt.Errorf("ReadAt differs between %d and %d", from, to), err)
	}
	var lent []byte
	p.handle.Load().Lend(from, to, func(pieces [][]byte) { lent = slices.Concat(pieces...) })
	if !bytes.HasPrefix(want, lent) || p.InPool(from, to) != (len(lent) == len(want)) {
		return fmt.Errorf("the %d bytes lent between %d and %d are wrong", len(lent), from, to)
	}
	return nil
}
