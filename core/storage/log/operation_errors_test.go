package log

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/test/must"
)

// tappedFS counts reads, and lets a test intercept one of them.
type tappedFS struct {
	*disktest.FS
	reads, bytesRead int
	tapAt            int
	tap              func() error
}

// onRead runs tap before the nth read from now, counting from 1. An error fails that read.
func (f *tappedFS) onRead(n int, tap func() error) { f.tapAt, f.tap = f.reads+n, tap }

func (f *tappedFS) tapped() bool { return f.reads >= f.tapAt }

func (f *tappedFS) OpenFile(name string, flag int) (disk.File, error) {
	file, err := f.FS.OpenFile(name, flag)
	if err != nil {
		return nil, err
	}
	return tappedFile{file, f}, nil
}

type tappedFile struct {
	disk.File
	fs *tappedFS
}

func (f tappedFile) ReadAt(p []byte, at int64) (int, error) {
	f.fs.bytesRead += len(p)
	f.fs.reads++
	if f.fs.reads == f.fs.tapAt {
		if err := f.fs.tap(); err != nil {
			return 0, err
		}
	}
	return f.File.ReadAt(p, at)
}

// rig is a log in memory, with a clock that the test sets.
type rig struct {
	*Log
	t   *testing.T
	fs  *tappedFS
	cfg Config
	now time.Time
}

func newRig(t *testing.T, cfg Config) *rig {
	r := &rig{t: t, fs: &tappedFS{FS: disktest.New()}, cfg: cfg, now: time.UnixMilli(5000)}
	r.open()
	return r
}

// newCommittedRig returns a rig whose commit log only works when it is called.
func newCommittedRig(t *testing.T, cfg Config, opts ...Option) (*rig, *wal.Committer) {
	r := &rig{t: t, fs: &tappedFS{FS: disktest.New()}, cfg: cfg, now: time.UnixMilli(5000)}
	cc := wal.DefaultCommitConfig()
	cc.DataDir, cc.Dir, cc.SegmentBytes, cc.SizeBytes = "/data", "/data/wal", 64<<10, 256<<10
	logs := Directories(func(wal.Owner) (string, bool) { return "/data/t-0", true })
	c, err := wal.OpenCommitter(cc, logs, textLogger(io.Discard), wal.WithCommitFS(r.fs), wal.WithManualSteps())
	must.NoError(t, err)
	r.open(append(opts, WithTopicID([16]byte{1}), WithCommitter(c, 0))...)
	return r, c
}

func (r *rig) open(opts ...Option) {
	r.Log = open(r.t, "/data/t-0", r.cfg, append(opts, WithFS(r.fs), WithClock(func() time.Time { return r.now }))...)
}

func (r *rig) restart() {
	must.NoError(r.t, r.Close())
	r.open()
}

// seal appends batches and starts a new segment.
func (r *rig) seal(batches ...[]byte) {
	mustAppend(r.t, r.Log, 0, slices.Concat(batches...))
	mustRoll(r.t, r.Log)
}

func (r *rig) segment(i int) *segment { return r.pub.view.Load().segments[i] }

func (r *rig) wantSegments(want ...int64) {
	r.t.Helper()
	var bases []int64
	for _, s := range r.pub.view.Load().segments {
		bases = append(bases, s.base)
	}
	if !slices.Equal(bases, want) {
		r.t.Fatalf("segments begin at %v, want %v", bases, want)
	}
}

// populate writes segments at offsets 0, 4 and 6 that need every kind of file.
func (r *rig) populate() *rig {
	r.seal(keyed("old", "a"), txnBatchOf(1, "t", 7, 0, 0), abortOf(7, 0, 0), keyed("old", "b"))
	r.seal(keyed("new", "a"), keyed("new", "b"))
	mustAppend(r.t, r.Log, 1, slices.Concat(txnBatchOf(1, "t", 8, 0, 0), abortOf(8, 0, 0), keyed("new", "c")))
	return r
}

func (r *rig) compact() error { return errorOf(r.Clean(r.t.Context(), everything(r.Log))) }

func errorOf[T any](_ T, err error) error { return err }

// changes are the operations that write to a populated rig.
var changes = map[string]func(r *rig) error{
	"append": func(r *rig) error {
		return errorOf(r.AppendAsLeader(2, slices.Concat(txnBatchOf(30, "t", 9, 0, 0), abortOf(9, 0, 0)), AppendOptions{}))
	},
	"append after a gap": func(r *rig) error { return errorOf(copyInto(r.Log, placed(20, 1, batchOf(1, "r", 1)))) },
	"truncate":           func(r *rig) error { return r.Truncate(3) },
	"reset":              func(r *rig) error { return r.Reset(20) },
	"set start":          func(r *rig) error { return r.SetStart(5) },
	"retain":             func(r *rig) error { return errorOf(r.Retain(r.t.Context(), RetentionPolicy{UpTo: r.End()})) },
	"compact":            (*rig).compact,
	"move start and remove": func(r *rig) error {
		if err := r.MoveStart(4); err != nil {
			return err
		}
		return r.RemoveBelowStart(r.t.Context())
	},
	"move start and reset": func(r *rig) error {
		if err := r.MoveStart(4); err != nil {
			return err
		}
		return r.Reset(0)
	},
	"delete": func(r *rig) error {
		if err := r.Delete(); err != nil {
			return err
		}
		return RemoveDeleted(r.t.Context(), r.fs, "/data")
	},
}

// failEachWrite runs change once for each of its mutating file system calls, and fails that call.
func failEachWrite(t *testing.T, prepare func() *rig, change func(*rig) error) {
	t.Helper()
	for n := 0; ; n++ {
		r := prepare()
		r.fs.FailAfter = n
		var later []string
		r.fs.Fail = func(op, name string) error {
			if r.fs.Failed {
				later = append(later, op+" "+name)
			}
			return nil
		}
		err := change(r)
		if !r.fs.Failed {
			if err != nil || n == 0 {
				t.Fatalf("on a healthy disk: %d calls, %v", n, err)
			}
			return
		}
		if !errors.Is(err, disktest.ErrDisk) {
			t.Fatalf("call %d failed, but the result is %v", n, err)
		}
		wantOnlyCleanup(t, err, later)
	}
}

// wantOnlyCleanup checks the calls that have followed a failed one. A later step would store a state that assumes its success.
func wantOnlyCleanup(t *testing.T, failure error, later []string) {
	t.Helper()
	for _, call := range later {
		if op, _, _ := strings.Cut(call, " "); op == "create" || op == "rename" || op == "truncate" {
			t.Fatalf("%q follows this failure: %v", call, failure)
		}
	}
}

func TestChangesReportEveryFailedWrite(t *testing.T) {
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			failEachWrite(t, func() *rig { return newRig(t, smallConfig()).populate() }, change)
		})
	}
}

func TestChangesReportEveryFailedWriteAfterARestart(t *testing.T) {
	for _, name := range []string{"append", "truncate", "retain"} {
		t.Run(name, func(t *testing.T) {
			failEachWrite(t, func() *rig {
				r := newRig(t, smallConfig()).populate()
				r.restart()
				return r
			}, changes[name])
		})
	}
}

func TestCheckpointReportsEveryFailedWrite(t *testing.T) {
	failEachWrite(t, func() *rig {
		r, _ := newCommittedRig(t, smallConfig())
		return r.populate()
	}, (*rig).checkpoint)
}

// Otherwise a replay would write old frames over the changed segments.
func TestRemovingRecordsNeedsTheCommitLog(t *testing.T) {
	for _, name := range []string{"truncate", "reset", "compact"} {
		r, c := newCommittedRig(t, smallConfig())
		r.populate()
		must.NoError(t, c.Commit())
		r.fs.Fail = func(_, file string) error {
			if strings.HasPrefix(file, "/data/wal") {
				return disktest.ErrDisk
			}
			return nil
		}
		if err := changes[name](r); !errors.Is(err, disktest.ErrDisk) {
			t.Errorf("%s: got %v, want disktest.ErrDisk", name, err)
		}
		r.wantSegments(0, 4, 6)
	}
}

func TestClosedLogRefusesChanges(t *testing.T) {
	for name, change := range changes {
		r := newRig(t, smallConfig()).populate()
		must.NoError(t, r.Close())
		if err := change(r); name != "delete" && !errors.Is(err, ErrClosed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// failEachRead runs use once for each of its reads after a restart, and fails that read with cause. A lookup may
// succeed by reading again, but an error that says nothing about the bytes must not count as damage.
func failEachRead(t *testing.T, prepare func() *rig, use func(*rig) error, cause error) {
	t.Helper()
	for n, reported := 1, false; ; n++ {
		r := prepare()
		r.restart()
		r.fs.onRead(n, func() error { return cause })
		err := use(r)
		if !r.fs.tapped() {
			if err != nil || !reported {
				t.Fatalf("on a healthy disk: %d reads, %v; any failure reported: %v", n-1, err, reported)
			}
			return
		}
		reported = reported || err != nil
		if err != nil && !errors.Is(err, cause) || r.NeedsRepair() {
			t.Fatalf("read %d failed with %v, but the result is %v", n, cause, err)
		}
	}
}

func TestLookupsReportFailedReads(t *testing.T) {
	r, _ := sparseLog(t)
	for name, use := range map[string]func(*rig) error{
		"read":          func(r *rig) error { return errorOf(r.Read(11, 30, 1000, true)) },
		"read in a gap": func(r *rig) error { return errorOf(r.Read(7, 30, 1000, true)) },
		"span":          func(r *rig) error { return errorOf(r.Span(2, 13, 200, true)) },
		"empty span":    func(r *rig) error { return errorOf(r.Span(7, 8, 200, true)) },
		"next record":   func(r *rig) error { return errorOf(r.NextRecord(4, 30)) },
		"dirt":          func(r *rig) error { return errorOf(r.Dirt(CleanPolicy{UpTo: 30, MinDirtyRatio: 1, MaxLag: 1})) },
		"time": func(r *rig) error {
			_, _, _, _, err := r.MaxTimestamp()
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			same := func() *rig {
				r.fs.onRead(0, nil)
				return r
			}
			failEachRead(t, same, use, disktest.ErrDisk)
		})
	}
}

func TestCompactionReportsFailedReads(t *testing.T) {
	failEachRead(t, func() *rig { return newRig(t, smallConfig()).populate() }, (*rig).compact, disktest.ErrDisk)
}

func TestCompactionStopsQuietlyAtAClosedFile(t *testing.T) {
	for _, failure := range []error{nil, ErrFailed} {
		r := newRig(t, smallConfig())
		r.seal(keyed("v", "a", "a"))
		r.fs.onRead(1, func() error {
			if failure != nil {
				r.health.failWith(failure)
			}
			return fs.ErrClosed
		})
		if err := r.compact(); !errors.Is(err, failure) {
			t.Errorf("got %v, want %v", err, failure)
		}
	}
}

func TestCanceledDeletionsRemoveNothing(t *testing.T) {
	r := newRig(t, smallConfig()).populate()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	must.NoError(t, r.MoveStart(4))
	for _, err := range []error{r.RemoveBelowStart(ctx), errorOf(r.Retain(ctx, RetentionPolicy{UpTo: 9}))} {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want context.Canceled", err)
		}
	}
	r.wantSegments(0, 4, 6)
	must.NoError(t, r.RemoveBelowStart(t.Context()))
	r.wantSegments(4, 6)
}
