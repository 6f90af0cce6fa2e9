package seglog

import (
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

var (
	errPowerCut = errors.New("power cut")
	errDisk     = errors.New("the disk has failed for a moment")
)

// crashFS is an in-memory file system that loses unsynced writes. Every call fails after budget changes, and crash then
// returns what a disk would hold. Each file has its synced content plus any subset of later writes, torn at sector
// boundaries. The directory has a prefix of its unsynced changes.
//
// After healthy changes one call fails, once. If it is a sync, its pages are marked clean, as on Linux with ext4:
// readers see them, later syncs skip them, and a crash loses them unless they are rewritten. Pages that extended the
// file must be evicted before the rewrite.
type crashFS struct {
	mu      sync.Mutex
	rng     *rand.Rand
	budget  int
	healthy int
	names   map[string]*crashInode
	durable map[string]*crashInode
	dirOps  []func(map[string]*crashInode)
}

type crashInode struct {
	content, durable []byte
	pending          []crashOp
	stale            int64 // syncs skip data beyond this offset until it is evicted; 0: none
}

type crashOp struct {
	offset   int64
	data     []byte
	truncate bool
}

const sector = 64 // small enough to tear the tests' records

func newCrashFS(rng *rand.Rand) *crashFS {
	return &crashFS{rng: rng, budget: 1 << 30, healthy: 1 << 30, names: map[string]*crashInode{}, durable: map[string]*crashInode{}}
}

func (c *crashFS) spend() error {
	if c.budget <= 0 {
		return errPowerCut
	}
	c.budget--
	c.healthy--
	if c.healthy == 0 {
		return errDisk
	}
	return nil
}

// allow sets how many changes the next process may make before the power is cut, and before one fails.
func (c *crashFS) allow(budget, healthy int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.budget, c.healthy = budget, healthy
}

func (c *crashFS) change(f func(map[string]*crashInode)) {
	f(c.names)
	c.dirOps = append(c.dirOps, f)
}

func (c *crashFS) OpenFile(name string, flag int, _ fs.FileMode) (File, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ino := c.names[name]
	if ino == nil {
		if flag&os.O_CREATE == 0 {
			return nil, fs.ErrNotExist
		}
		if err := c.spend(); err != nil {
			return nil, err
		}
		ino = &crashInode{}
		c.change(func(m map[string]*crashInode) { m[name] = ino })
	}
	return &crashFile{c, ino}, nil
}

func (c *crashFS) Rename(oldName, newName string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.spend(); err != nil {
		return err
	}
	ino := c.names[oldName]
	if ino == nil {
		return fs.ErrNotExist
	}
	c.change(func(m map[string]*crashInode) { delete(m, oldName); m[newName] = ino })
	return nil
}

func (c *crashFS) Remove(name string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.spend(); err != nil {
		return err
	}
	c.change(func(m map[string]*crashInode) { delete(m, name) })
	return nil
}

func (c *crashFS) List(string) ([]string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var names []string
	for name := range c.names {
		names = append(names, filepath.Base(name))
	}
	slices.Sort(names)
	return names, nil
}

func (c *crashFS) SyncDir(string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.spend(); err != nil {
		return err
	}
	for _, op := range c.dirOps {
		op(c.durable)
	}
	c.dirOps = nil
	return nil
}

// crash returns the file system after the power came back.
func (c *crashFS) crash() *crashFS {
	c.mu.Lock()
	defer c.mu.Unlock()
	dir := c.durable
	if len(c.dirOps) > 0 {
		for _, op := range c.dirOps[:c.rng.IntN(len(c.dirOps)+1)] {
			op(dir)
		}
	}
	next := newCrashFS(c.rng)
	for name, ino := range dir {
		content := ino.survivors(c.rng)
		fresh := &crashInode{content: content, durable: slices.Clone(content)}
		next.names[name], next.durable[name] = fresh, fresh
	}
	return next
}

func (ino *crashInode) survivors(rng *rand.Rand) []byte {
	content := slices.Clone(ino.durable)
	mode := rng.IntN(3) // all, none, any
	for _, op := range ino.pending {
		if op.truncate {
			if mode == 0 || mode == 2 && rng.IntN(2) == 0 {
				content = resize(content, op.offset)
			}
			continue
		}
		for at := int64(0); at < int64(len(op.data)); {
			n := min(sector-(op.offset+at)%sector, int64(len(op.data))-at)
			if mode == 0 || mode == 2 && rng.IntN(3) > 0 {
				content = put(content, op.offset+at, op.data[at:at+n])
			}
			at += n
		}
	}
	return content
}

func resize(b []byte, size int64) []byte {
	if int64(len(b)) >= size {
		return b[:size]
	}
	return append(b, make([]byte, size-int64(len(b)))...)
}

func put(b []byte, offset int64, data []byte) []byte {
	if end := offset + int64(len(data)); end > int64(len(b)) {
		b = resize(b, end)
	}
	copy(b[offset:], data)
	return b
}

type crashFile struct {
	fs  *crashFS
	ino *crashInode
}

func (f *crashFile) ReadAt(p []byte, off int64) (int, error) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	if off >= int64(len(f.ino.content)) {
		return 0, io.EOF
	}
	n := copy(p, f.ino.content[off:])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (f *crashFile) WriteAt(p []byte, off int64) (int, error) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	cut := f.fs.spend()
	written := p
	if f.ino.stale > 0 {
		written = p[:min(max(f.ino.stale-off, 0), int64(len(p)))]
	}
	f.ino.pending = append(f.ino.pending, crashOp{offset: off, data: slices.Clone(written)})
	f.ino.content = put(f.ino.content, off, p)
	if cut != nil {
		return 0, cut
	}
	return len(p), nil
}

func (f *crashFile) Truncate(size int64) error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	if err := f.fs.spend(); err != nil {
		return err
	}
	f.ino.pending = append(f.ino.pending, crashOp{offset: size, truncate: true})
	f.ino.content = resize(f.ino.content, size)
	if size <= f.ino.stale {
		f.ino.stale = 0
	}
	return nil
}

func (f *crashFile) Sync() error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	err := f.fs.spend()
	if errors.Is(err, errDisk) {
		f.ino.pending = slices.DeleteFunc(f.ino.pending, func(op crashOp) bool { return !op.truncate })
		if size := int64(len(f.ino.durable)); size < int64(len(f.ino.content)) && f.ino.stale == 0 {
			f.ino.stale = max(1, size)
		}
	}
	if err != nil {
		return err
	}
	for _, op := range f.ino.pending {
		if op.truncate {
			f.ino.durable = resize(f.ino.durable, op.offset)
		} else {
			f.ino.durable = put(f.ino.durable, op.offset, op.data)
		}
	}
	f.ino.pending = nil
	return nil
}

func (f *crashFile) Forget() error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	if f.ino.stale > 0 {
		clear(f.ino.content[min(f.ino.stale, int64(len(f.ino.content))):])
		f.ino.stale = 0
	}
	return nil
}

func (f *crashFile) Size() (int64, error) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	return int64(len(f.ino.content)), nil
}

func (f *crashFile) Close() error { return nil }
