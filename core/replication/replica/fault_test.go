package replica

import (
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
)

// faultFS is the operating system's file system with a commit log that can be held
// back, or fail. It skips the real fsyncs, because cluster.crash simulates power cuts.
type faultFS struct {
	disk.OS

	mu   sync.Mutex
	gate chan struct{} // syncs of the commit log block until it is closed, unless it is nil
	err  error         // returned by commit log syncs

	removeErr error           // returned by Remove; set it while the file system is idle
	renaming  func(to string) // called before a file is renamed; set it while the file system is idle

	release func()        // closes gate
	slow    time.Duration // maximum random delay of a commit log sync
}

// hold stops the commit log until the returned function is called.
func (f *faultFS) hold() (release func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	gate := make(chan struct{})
	f.gate = gate
	f.release = sync.OnceFunc(func() { close(gate) })
	return f.release
}

// letGo ends the latest hold.
func (f *faultFS) letGo() {
	f.mu.Lock()
	release := f.release
	f.mu.Unlock()
	if release != nil {
		release()
	}
}

func (f *faultFS) breakDisk(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = err
}

func (f *faultFS) Remove(name string) error {
	if f.removeErr != nil {
		return f.removeErr
	}
	return f.OS.Remove(name)
}

func (f *faultFS) Rename(from, to string) error {
	if f.renaming != nil {
		f.renaming(to)
	}
	return f.OS.Rename(from, to)
}

func (f *faultFS) OpenFile(name string, flag int) (disk.File, error) {
	file, err := f.OS.OpenFile(name, flag)
	switch {
	case err != nil:
		return nil, err
	case strings.HasSuffix(name, ".ring"):
		return faultFile{file, f}, nil
	}
	return unsyncedFile{file}, nil
}

func (f *faultFS) SyncDir(dir string) error {
	_, err := os.Stat(dir)
	return err
}

type unsyncedFile struct{ disk.File }

func (unsyncedFile) Sync() error { return nil }

type faultFile struct {
	disk.File
	fs *faultFS
}

func (f faultFile) Sync() error {
	f.fs.mu.Lock()
	gate := f.fs.gate
	f.fs.mu.Unlock()
	if gate != nil {
		<-gate
	}
	f.fs.mu.Lock()
	err, slow := f.fs.err, f.fs.slow // the disk may have broken during the hold
	f.fs.mu.Unlock()
	if err != nil {
		return err
	}
	if slow > 0 {
		time.Sleep(rand.N(slow))
	}
	return nil
}
