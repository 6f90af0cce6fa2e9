package repair

import (
	"bytes"
	"io/fs"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/test/must"
)

var firstSegment = logfile.Name("/data/t-0", 0, logfile.LogSuffix)

// flakyDisk refuses to read the start of the first segment while failing is set.
type flakyDisk struct {
	disk.FS
	failing *atomic.Bool
}

type flakyFile struct {
	disk.File
	failing *atomic.Bool
}

func (d flakyDisk) OpenFile(name string, flag int) (disk.File, error) {
	f, err := d.FS.OpenFile(name, flag)
	if err == nil && name == firstSegment {
		f = flakyFile{f, d.failing}
	}
	return f, err
}

func (f flakyFile) ReadAt(p []byte, at int64) (int, error) {
	if at < 100 && f.failing.Load() {
		return 0, &fs.PathError{Op: "read", Err: syscall.EIO}
	}
	return f.File.ReadAt(p, at)
}

// The repair of other damage rewrites the segment while the only copy of its first record cannot be read.
func TestARewriteKeepsSectorsThatAreUnreadableForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newNodes(t, Pace{})
		n := nodes[0]
		first, err := n.log.Read(0, 1, 1, true)
		must.NoError(t, err)
		nodes[1].rot(0)
		nodes[2].rot(0)
		n.rot(3)
		n.unreadable.Store(true)
		n.scrub()
		n.wantAfter(time.Minute, "0-0 no-copy")
		var kept []string
		for name, content := range n.fs.Files() {
			if bytes.HasPrefix(content, first) {
				kept = append(kept, name)
			}
		}
		if len(kept) != 1 || !strings.Contains(kept[0], "-aside/") {
			t.Errorf("the first record is in %q, want one set-aside file", kept)
		}
	})
}
