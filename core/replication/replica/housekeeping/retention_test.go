package housekeeping

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/log"
)

func TestRetentionFollowsTheOwnersPolicy(t *testing.T) {
	for policy, want := range map[*log.RetentionPolicy]int{nil: 0, {MaxAge: time.Hour, MaxBytes: -1}: 0, {MaxAge: time.Hour, MaxBytes: -1, UpTo: 1}: 1} {
		withLog(t, func(t *testing.T, f *fixture) {
			f.retention = policy
			f.write("from 1970", "from 1970")
			stop := f.background(f.keeper.Run)
			pass(f.keeper.cfg.RetentionInterval)
			stop()
			if f.log.Start() != int64(want) || f.expired != want {
				t.Errorf("policy %+v: the log starts at %d after %d notifications, want %d for both", policy, f.log.Start(), f.expired, want)
			}
		})
	}
}

func TestFilesOfDeletedRecordsAndLogsAreRemoved(t *testing.T) {
	withLog(t, func(t *testing.T, f *fixture) {
		f.write("a", "b", "c")
		defer f.background(f.keeper.Run)()
		wantRemoved := func(path string, request func()) {
			t.Helper()
			_, err := os.Stat(path)
			f.must(err)
			request()
			pass(0)
			if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s was not removed: %v", filepath.Base(path), err)
			}
		}
		for i, segment := range []string{"00000000000000000000.log", "00000000000000000001.log"} {
			f.must(f.log.MoveStart(int64(i + 1)))
			wantRemoved(filepath.Join(f.dir, segment), f.RequestTrim)
		}
		deleted, leftover := log.GoneName(f.dir), log.GoneName(f.dir+"1")
		f.must(errors.Join(os.Mkdir(deleted, 0o700), os.Mkdir(leftover, 0o700)))
		wantRemoved(deleted, func() { f.keeper.Remove(deleted) })
		wantRemoved(leftover, f.keeper.RemoveLeftovers)
	})
}
