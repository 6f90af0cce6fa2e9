package log

import (
	"os"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/test/must"
)

func TestReadOldestTimeAgreesWithRetention(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir, smallConfig())
	for n := range int64(80) {
		mustAppend(t, l, 0, batchOf(3, "r", 1000+n))
	}
	second := l.pub.view.Load().segments[1]
	want := second.newest()
	must.NoError(t, l.Close())
	for _, how := range []string{"with the index", "without it"} {
		if got, err := ReadOldestTime(disk.OS{}, dir, second.base+1); got != want || err != nil {
			t.Errorf("%s: got %d, %v, want %d", how, got, err, want)
		}
		must.NoError(t, os.RemoveAll(logfile.Name(dir, second.base, logfile.TimeIndexSuffix)))
	}
}
