package wal

import (
	"log/slog"
	"os"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
)

func TestACommitLogOnAnotherDeviceTakesLargeAppends(t *testing.T) {
	other, err := os.MkdirTemp("/dev/shm", "quorate-wal-") //nolint:usetesting // it must be on another device
	defer os.RemoveAll(other)
	if err != nil || !disk.Separate(disk.OS{}, other, t.TempDir()) {
		t.Skip("/dev/shm is not a second device:", err)
	}
	for dir, want := range map[string]bool{other: false, t.TempDir(): true} {
		cfg := DefaultCommitConfig()
		cfg.DataDir, cfg.Dir, cfg.SegmentBytes = t.TempDir(), dir, block
		c, err := OpenCommitter(cfg, flatLogs{}, slog.New(slog.DiscardHandler))
		check(t, err)
		equal(t, "written once with "+dir, new(Participant).Join(c, Owner{}, cfg.DataDir).isLarge(int(cfg.InPlaceBytes)), want)
		check(t, c.Close())
	}
}
