//go:build !portable

package seglog

import (
	"bytes"
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/directbuffer"
	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// openDirect returns a new log and its segment's file, if the file system has direct writes.
func openDirect(t *testing.T) (*Log, osFile) {
	t.Helper()
	l := mustOpen(t, t.TempDir(), DefaultConfig(), OS())
	f, _ := l.active.file.(osFile)
	probe, ok := durablefs.ReopenDirect(f.File)
	if !ok {
		t.Skip("SKIPPED direct writes: the file system has none")
	}
	probe.Close()
	return l, f
}

func TestOnlyLargeWritesAreDirect(t *testing.T) {
	l, _ := openDirect(t)
	mustAppend(t, l, sized(1, 100_000))
	if l.direct.file != nil {
		t.Error("a small write was direct")
	}
	mustAppend(t, l, sized(2, 1<<20))
	direct := l.direct.file
	if direct == nil {
		t.Fatal("a large write was not direct")
	}
	if err := l.Close(); err != nil || !errors.Is(direct.Close(), os.ErrClosed) {
		t.Errorf("the second descriptor was not closed: %v", err)
	}
}

func TestFailedDirectWriteIsFinal(t *testing.T) {
	l, _ := openDirect(t)
	mustAppend(t, l, sized(1, 1<<20))
	l.direct.file.Close()
	for _, size := range []int{1 << 20, 1} {
		if err := l.Append(true, sized(2, size)); !errors.Is(err, consensus.ErrStorageFailed) {
			t.Errorf("append of %d bytes: got %v, want ErrStorageFailed", size, err)
		}
	}
	l.Close()
	if info, _ := mustOpen(t, l.dir, DefaultConfig(), OS()).Info(1); info.Last != 1 {
		t.Errorf("the log ends at %d, want 1", info.Last)
	}
}

// A disk with larger blocks refuses an aligned write just as this one refuses an odd offset.
func TestRefusedDirectWriteUsesThePageCache(t *testing.T) {
	l, f := openDirect(t)
	want, got := randomBytes(1000), make([]byte, 1000)
	_, writeErr := l.direct.writeAt(f, want, 101)
	_, readErr := f.ReadAt(got, 101)
	if err := errors.Join(writeErr, readErr); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the bytes were not written: %v", err)
	}
}

// This test inspects the process's pool, so it cannot run in parallel.
func TestIdleLogFreesItsBuffer(t *testing.T) {
	for name, rest := range map[string]func(*Log){
		"idle":   func(*Log) { time.Sleep(2 * buffersIdle) },
		"closed": func(l *Log) { l.Close() },
	} {
		synctest.Test(t, func(t *testing.T) {
			l := mustOpen(t, t.TempDir(), DefaultConfig(), OS())
			defer l.Close()
			mustAppend(t, l, sized(1, 1<<20))
			rest(l)
			page := directbuffer.Buffers.GetPage()
			defer directbuffer.Buffers.Put(page)
			if !bytes.Equal(page[:1<<20], make([]byte, 1<<20)) { // a freed page reads as zeros
				t.Errorf("%s: the buffer is still in memory", name)
			}
		})
	}
}
