//go:build !portable

package log

import (
	"log/slog"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/core/storage/log/filecache"
)

// TestUnreadBurstBypassesThePageCache needs a real file system.
func TestUnreadBurstBypassesThePageCache(t *testing.T) {
	t.Run("in-sync replicas", func(t *testing.T) { testUnreadBurst(t, SyncAlways) })
	t.Run("consensus", func(t *testing.T) { testUnreadBurst(t, SyncElsewhere) })
}

func testUnreadBurst(t *testing.T, mode SyncMode) {
	dir, cfg := t.TempDir(), DefaultConfig()
	cfg.Sync = mode
	fd, err := unix.Open(filepath.Join(dir, "probe"), unix.O_CREAT|unix.O_WRONLY|unix.O_DIRECT, 0o600)
	if err != nil {
		t.Skipf("SKIPPED direct writes: %v", err)
	}
	defer unix.Close(fd)
	l, err := Open(filepath.Join(dir, "t-0"), cfg, slog.New(slog.DiscardHandler), WithFiles(filecache.New(10)))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := l.pub.view.Load().active()
	var next, uncached int64
	for range 100 {
		if err := s.file.Append(make([]byte, 100<<10), s.size.Load()); err != nil {
			t.Fatal(err)
		}
		s.size.Add(100 << 10)
		e, err := cached{l}.WriteBack(true)
		if err != nil || e.Bytes > 0 && (e.Position != next || e.Uncached != (e.File == "")) {
			t.Fatalf("after byte %d: got %+v, %v", next, e, err)
		}
		next += e.Bytes
		if e.Uncached {
			uncached += e.Bytes
		}
	}
	if uncached != next-2*filecache.MaxTail || next != s.wholeUnits() {
		t.Errorf("of %d bytes, %d were written back and %d bypassed the cache; want all but the first two buffers", s.size.Load(), next, uncached)
	}
}
