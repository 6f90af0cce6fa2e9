package disk_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/test/must"
)

func TestUsageCountsEachFileOnce(t *testing.T) {
	const size = 1 << 20
	t.Chdir(t.TempDir())
	for _, name := range []string{"volume/t-0/a", "volume/wal/b", "volume/.snapshot/a", "elsewhere/c"} {
		must.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, make([]byte, size), 0o600))
	}
	must.NoError(t, os.Link("volume/t-0/a", "volume/link"), os.Symlink("../elsewhere", "volume/out"), os.Symlink("volume", "data"))
	for dir, want := range map[string]int64{"volume": 2, "data": 2, "missing": 0} {
		if got := disk.Usage(dir); got/size != want {
			t.Errorf("%s has %d bytes, want %d MiB", dir, got, want)
		}
	}
}

func TestWithin(t *testing.T) {
	here, err := os.Getwd()
	must.NoError(t, err)
	for path, want := range map[string]bool{"data": true, "./data/t-0": true, here + "/data/wal": true, "database": false, "data/..": false, "/": false} {
		if got := disk.Within("data/", path); got != want {
			t.Errorf("%s: got %t", path, got)
		}
	}
}
