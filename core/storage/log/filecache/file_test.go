package filecache

import (
	"bytes"
	"errors"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
)

// awaitOpen waits until a goroutine is in File.open. synctest cannot wait for one that blocks on a mutex.
func awaitOpen() {
	stacks := make([]byte, 1<<20)
	for !bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("(*File).open(")) {
		runtime.Gosched()
	}
}

func TestSyncReportsTheFailureOfAnEvictionThatItWaitedFor(t *testing.T) {
	fsys := disktest.New()
	f := New(1).LazyCreate(fsys, "/f")
	check(t, f.Truncate(1))
	synced := make(chan error)
	var reported atomic.Bool
	fsys.Fail = func(op, _ string) error {
		if op != "sync" || reported.Swap(true) {
			return nil
		}
		go func() { synced <- f.Sync() }()
		awaitOpen()
		return syscall.EIO
	}
	f.evict(true)
	if err := <-synced; !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v, want EIO", err)
	}
}
