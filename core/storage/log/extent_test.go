package log

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

func TestReadExtentAgreesWithOpen(t *testing.T) {
	for name, change := range map[string]func(dir, active string) error{
		"closed":  func(string, string) error { return nil },
		"crashed": func(dir, _ string) error { return os.Remove(filepath.Join(dir, logfile.CleanFile)) },
		"torn": func(_, active string) error {
			info, err := os.Stat(active)
			if err != nil {
				return err
			}
			return os.Truncate(active, info.Size()-1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			l := open(t, dir, smallConfig())
			for epoch := range int32(40) {
				mustAppend(t, l, epoch, batchOf(3, "r", 1))
			}
			active := logfile.Name(dir, l.ActiveBase(), logfile.LogSuffix)
			if err := l.Close(); err != nil || l.ActiveBase() == 0 {
				t.Fatalf("active segment %d, %v; want several segments", l.ActiveBase(), err)
			}
			if err := change(dir, active); err != nil {
				t.Fatal(err)
			}
			got, err := ReadExtent(disk.OS{}, dir)
			l = open(t, dir, smallConfig())
			if want := (Extent{End: l.End(), LastEpoch: l.EpochAt(l.End() - 1), MaxEpoch: 39, Clean: name == "closed"}); got != want || err != nil {
				t.Errorf("got %+v, %v; want %+v", got, err, want)
			}
		})
	}
}
