package housekeeping

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
)

// sizedFS reports a fixed amount of free space.
type sizedFS struct {
	disk.OS
	free int64
	err  error
}

func (f sizedFS) Free(string) (int64, error) { return f.free, f.err }

func TestAppendsAreBufferedBrieflyAndOnlyWithFreeSpace(t *testing.T) {
	for fsys, buffers := range map[sizedFS]bool{
		{disk.OS{}, tailHeadroom, nil}:         true,
		{disk.OS{}, tailHeadroom - 1, nil}:     false,
		{disk.OS{}, tailHeadroom, syscall.EIO}: false,
	} {
		withLog(t, func(t *testing.T, f *fixture) {
			wantBuffered := func(after time.Duration, want bool) {
				t.Helper()
				pass(after)
				segment, err := os.ReadFile(filepath.Join(f.dir, "00000000000000000000.log"))
				f.must(err)
				if got := int64(len(segment)) < f.log.Size(); got != want {
					t.Errorf("%d bytes free, error %v: buffered is %v, want %v", fsys.free, fsys.err, got, want)
				}
			}
			f.keeper.cfg.FS = fsys
			defer f.background(f.keeper.runTails)()
			f.write("a")
			wantBuffered(0, buffers)
			wantBuffered(tailInterval/2, buffers)
			wantBuffered(tailInterval/2, false)
		})
	}
}
