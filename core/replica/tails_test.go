package replica

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// sizedFS reports a fixed amount of free space.
type sizedFS struct {
	*faultFS
	free int64
	err  error
}

func (f sizedFS) Free(string) (int64, error) { return f.free, f.err }

func TestAppendsAreBufferedBrieflyAndOnlyWithFreeSpace(t *testing.T) {
	for fsys, buffers := range map[sizedFS]bool{
		{&faultFS{}, tailHeadroom, nil}:         true,
		{&faultFS{}, tailHeadroom - 1, nil}:     false,
		{&faultFS{}, tailHeadroom, syscall.EIO}: false,
	} {
		asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
			wantBuffered := func(after time.Duration, want bool) {
				t.Helper()
				pass(after)
				segment, err := os.ReadFile(filepath.Join(p.dir, "00000000000000000000.log"))
				p.must(err)
				if got := int64(len(segment)) < p.log.Size(); got != want {
					t.Errorf("%d bytes free, error %v: buffered is %v, want %v", fsys.free, fsys.err, got, want)
				}
			}
			p.m.cfg.FS = fsys
			p.background(p.m.runTails)
			p.write(batchOf("a"))
			wantBuffered(0, buffers)
			wantBuffered(tailInterval/2, buffers)
			wantBuffered(tailInterval/2, false)
		})
	}
}
