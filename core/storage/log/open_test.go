package log

import (
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/test/must"
)

func TestReopenedLogHoldsNoDescriptorsUntilUsed(t *testing.T) {
	fsys, files := disktest.New(), filecache.New(100)
	l := open(t, "/t-0", smallConfig(), WithFS(fsys), WithFiles(files))
	mustAppend(t, l, 0, batchOf(1, "r", 1))
	must.NoError(t, l.Close())

	l = open(t, "/t-0", smallConfig(), WithFS(fsys), WithFiles(files))
	if got := files.Stats(); got.Open != 0 || got.Evictions != 0 {
		t.Errorf("after Open: got %+v, want no open files and no evictions", got)
	}
	if got, err := l.Read(0, l.End(), 1000, true); err != nil || len(got) == 0 {
		t.Errorf("read: got %d bytes and %v, want the batch", len(got), err)
	}
}
