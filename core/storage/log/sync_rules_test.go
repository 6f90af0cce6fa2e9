package log

import (
	"errors"
	"fmt"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/test/must"
)

func TestModeChangesWriteWhatTheNewModePromises(t *testing.T) {
	for from := range SyncOS + 1 {
		for to := range SyncOS + 1 {
			t.Run(fmt.Sprint(from, " to ", to), func(t *testing.T) {
				cfg := DefaultConfig()
				cfg.Sync = from
				prepare := func() *rig {
					r, _ := newCommittedRig(t, cfg, WithFiles(filecache.New(10)))
					mustAppend(t, r.Log, 0, stamped(1))
					return r
				}
				r := prepare()
				setSyncMode(t, r.Log, to)
				file, err := disk.ReadFile(r.fs, r.segment(0).name())
				must.NoError(t, err)
				waits := from == SyncAlways && to == SyncAlways
				wantSame(t, "mode", r.journal.syncMode(), to)
				wantSame(t, "safe", r.Safe() == 1, !waits)
				wantSame(t, "in the file", len(file) > 0, !waits)
				wantSame(t, "durable", r.Durable() == 1, to < from)
				if from == SyncAlways && to != from {
					changed := cfg
					changed.Sync = to
					failEachWrite(t, prepare, func(r *rig) error { return r.Reconfigure(changed) })
				}
			})
		}
	}
}

func TestDurableRecordsStayDurableAfterClose(t *testing.T) {
	r := newRig(t, smallConfig()).populate()
	must.NoError(t, r.Close())
	must.NoError(t, r.Sync(t.Context(), r.End()))
	if err := r.Sync(t.Context(), r.End()+1); !errors.Is(err, ErrClosed) {
		t.Errorf("beyond the end: got %v, want ErrClosed", err)
	}
}

func TestSyncAndCheckpointLeaveNothingVolatile(t *testing.T) {
	for name, sync := range map[string]func(*rig) error{
		"checkpoint": (*rig).checkpoint,
		"checkpoint with a snapshot": func(r *rig) error {
			r.writer.snapshots.mid = midSnapshot{base: r.ActiveBase(), offset: r.ActiveBase(), position: -snapshotBytes}
			return r.checkpoint()
		},
		"sync": func(r *rig) error {
			mustRoll(t, r.Log) // a sync leaves the indexes of the active segment to recovery
			return r.maintain(syncOwnFiles)
		},
	} {
		r, _ := newCommittedRig(t, smallConfig())
		must.NoError(t, sync(r.populate()))
		wantSame(t, name+": durable", r.Durable(), r.End())
		_, before := directoryFiles(t, r.fs, r.dir.path)
		r.fs.Crash(nothing{})
		_, after := directoryFiles(t, r.fs, r.dir.path)
		for file := range before {
			wantSame(t, name+": "+file, string(after[file]), string(before[file]))
		}
	}
}
