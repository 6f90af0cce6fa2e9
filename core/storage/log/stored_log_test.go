package log

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// storedLog is the directory of a closed log, which a test edits and then recovers.
type storedLog struct {
	files    map[string][]byte
	position map[int64]int64 // position of each offset's batch in its segment
	point    wal.Point       // what the commit log would report
	salvage  bool

	// The log before it was closed.
	records, segments string
}

func storedConfig() Config {
	cfg := smallConfig()
	cfg.SegmentBytes = 1 << 20
	return cfg
}

func storedClock() time.Time { return time.UnixMilli(5000) }

func storedName(base int64, suffix string) string { return logfile.Name("", base, suffix) }

// newStoredLog returns the offsets [10, 40) in segments of ten batches. Every second batch is indexed.
// Epochs 0, 1 and 2 start at 10, 14 and 28.
func newStoredLog(t *testing.T) *storedLog {
	t.Helper()
	fsys := disktest.New()
	l := open(t, "/t", storedConfig(), WithFS(fsys), WithClock(storedClock), WithTopicID([16]byte{1}))
	must.NoError(t, l.Reset(10))
	s := &storedLog{position: map[int64]int64{}, point: wal.NoPoint}
	for base := int64(10); base < 40; base += 10 {
		if base > 10 {
			mustRoll(t, l)
		}
		for _, b := range []record.Batch{
			batchOf(1, "r", 2000+base),
			txnBatchOf(1, "r", base, 0, 0),
			txnBatchOf(1, "r", base+1, 0, 0),
			abortOf(base, 0, 0),
			batchOf(1, "r", 2004+base),
			abortOf(base+1, 0, 0),
			txnBatchOf(1, "r", base+2, 0, 0),
			abortOf(base+2, 0, 0),
			batchOf(1, "r", 2004+base),
			batchOf(1, "r", 2001+base),
		} {
			s.position[l.End()] = l.pub.view.Load().active().size.Load()
			mustAppend(t, l, int32(l.End()/14), b)
		}
	}
	s.records, s.segments = describeRecords(t, l), describeSegments(l)
	must.NoError(t, l.Close())
	_, s.files = directoryFiles(t, fsys, "/t")
	return s
}

// describeRecords returns what clients can learn about l.
func describeRecords(t *testing.T, l *Log) string {
	t.Helper()
	var epochs []int32
	for offset := l.Start(); offset < l.End(); offset++ {
		epochs = append(epochs, l.EpochAt(offset))
	}
	return fmt.Sprintln(l.Start(), l.End(), offsets(t, l), epochs, mustAborted(t, l, l.Start(), l.End()), l.Producers())
}

// describeSegments returns the state that decides how l indexes, rolls and expires.
func describeSegments(l *Log) string {
	var b strings.Builder
	for _, s := range l.pub.view.Load().segments {
		fmt.Fprintln(&b, s.base, s.size.Load(), s.newest(), s.maxTimeOffset, s.firstTime, s.firstSeen.IsZero(), s.sinceIndex, s.offsets.count(), s.times.count())
	}
	return b.String()
}

// storedEdit changes a storedLog.
type storedEdit func(*storedLog)

// edited returns a changed copy of s.
func (s *storedLog) edited(edits ...storedEdit) *storedLog {
	c := *s
	c.files = maps.Clone(s.files)
	for _, edit := range edits {
		edit(&c)
	}
	return &c
}

func notClosed(s *storedLog) { delete(s.files, logfile.CleanFile) }

func salvaged(s *storedLog) { s.salvage = true }

func withFile(name string, b []byte) storedEdit { return func(s *storedLog) { s.files[name] = b } }

func withoutFiles(part string) storedEdit {
	return func(s *storedLog) {
		maps.DeleteFunc(s.files, func(name string, _ []byte) bool { return strings.Contains(name, part) })
	}
}

func withCheckpoint(c logfile.Checkpoint) storedEdit {
	return withFile(logfile.CheckpointFile, c.Encode())
}

// withNumber overwrites four bytes of a file.
func withNumber(name string, at, n int64) storedEdit {
	return func(s *storedLog) {
		s.files[name] = bytes.Clone(s.files[name])
		binary.BigEndian.PutUint32(s.files[name][at:], uint32(n))
	}
}

// Positions of fields in a batch, for withBatchField.
const (
	batchOffsetField = 4 // the low half
	batchLengthField = 8
	batchEpochField  = 12
	batchMagicField  = 16
	batchCRCField    = 17
)

func withBatchField(offset, field, n int64) storedEdit {
	return func(s *storedLog) { withNumber(segmentName(offset/10*10), s.position[offset]+field, n)(s) }
}

// killedAfterPoint stops the log uncleanly, with a recovery point in its last segment.
func killedAfterPoint(offset int64, offsetEntries, timeEntries int) storedEdit {
	return func(s *storedLog) {
		notClosed(s)
		position, ok := s.position[offset]
		if !ok {
			position = int64(len(s.files[segmentName(30)]))
		}
		s.point = wal.Point{Segment: 30, Position: position, Offset: offset, Durable: offset, OffsetEntries: offsetEntries, TimeEntries: timeEntries}
	}
}

// mount writes the files to a new disk.
func (s *storedLog) mount(t *testing.T) *probedFS {
	t.Helper()
	fsys := disktest.New()
	for name, b := range s.files {
		putFile(t, fsys, "/t/"+name, b)
	}
	must.NoError(t, fsys.SyncDir("/t"))
	return &probedFS{FS: fsys}
}

// recoverFrom is like Open, but takes the recovery point from s instead of a commit log.
func (s *storedLog) recoverFrom(fsys *probedFS) (*Log, error) {
	cfg := storedConfig()
	r := newRecovery("/t", cfg, fsys.logger(), options{fsys: fsys, now: storedClock, clock: soleClock(storedClock)})
	r.point, r.salvage, r.maxEpoch = s.point, s.salvage, 2
	if err := r.run(&[16]byte{1}); err != nil {
		return nil, err
	}
	return r.finish(nil)
}

func (s *storedLog) mustRecover(t *testing.T) (*Log, *probedFS) {
	t.Helper()
	fsys := s.mount(t)
	l, err := s.recoverFrom(fsys)
	must.NoError(t, err)
	return l, fsys
}

// probedFS records all calls, including reads, and can fail one of them. It also collects the log's
// messages. It is not safe for concurrent use.
type probedFS struct {
	*disktest.FS
	calls     []string // such as "sync 30.log"
	failAt    int      // the number of the call that fails, starting at 1
	openFiles int
	messages  bytes.Buffer
}

func (p *probedFS) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(&p.messages, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// wantWarnings requires exactly one warning or error for each text, in order.
func (p *probedFS) wantWarnings(t *testing.T, want ...string) {
	t.Helper()
	for line := range strings.Lines(p.messages.String()) {
		if !strings.Contains(line, "level=WARN") && !strings.Contains(line, "level=ERROR") {
			continue
		}
		if len(want) == 0 || !strings.Contains(line, want[0]) {
			t.Fatalf("logged %s, want %q", line, want)
		}
		want = want[1:]
	}
	if len(want) > 0 {
		t.Fatalf("did not log %q", want)
	}
}

// wantCalls requires that op was applied to exactly these space-separated files, in order.
func (p *probedFS) wantCalls(t *testing.T, op, want string) {
	t.Helper()
	var names []string
	for _, call := range p.calls {
		if name, ok := strings.CutPrefix(call, op+" "); ok {
			names = append(names, name)
		}
	}
	if got := strings.Join(names, " "); got != want {
		t.Errorf("%s: got %q, want %q", op, got, want)
	}
}

func (p *probedFS) call(op, name string, do func() error) error {
	p.calls = append(p.calls, op+" "+strings.TrimLeft(filepath.Base(name), "0"))
	if len(p.calls) == p.failAt {
		return disktest.ErrDisk
	}
	return do()
}

func probeValue[T any](p *probedFS, op, name string, do func() (T, error)) (value T, err error) {
	err = p.call(op, name, func() error {
		value, err = do()
		return err
	})
	return value, err
}

func (p *probedFS) OpenFile(name string, flag int) (disk.File, error) {
	f, err := probeValue(p, "open", name, func() (disk.File, error) { return p.FS.OpenFile(name, flag) })
	if err != nil {
		return nil, err
	}
	p.openFiles++
	return &probedFile{File: f, fs: p, name: name}, nil
}

func (p *probedFS) ReadDir(dir string) ([]string, error) {
	return probeValue(p, "list", dir, func() ([]string, error) { return p.FS.ReadDir(dir) })
}

func (p *probedFS) Rename(from, to string) error {
	return p.call("rename", to, func() error { return p.FS.Rename(from, to) })
}

func (p *probedFS) Remove(name string) error {
	return p.call("remove", name, func() error { return p.FS.Remove(name) })
}

func (p *probedFS) SyncDir(dir string) error {
	return p.call("sync", "dir", func() error { return p.FS.SyncDir(dir) })
}

type probedFile struct {
	disk.File
	fs   *probedFS
	name string
}

func (f *probedFile) ReadAt(b []byte, at int64) (int, error) {
	return probeValue(f.fs, "read", f.name, func() (int, error) { return f.File.ReadAt(b, at) })
}

func (f *probedFile) WriteAt(b []byte, at int64) (int, error) {
	return probeValue(f.fs, "write", f.name, func() (int, error) { return f.File.WriteAt(b, at) })
}

func (f *probedFile) Size() (int64, error) { return probeValue(f.fs, "size", f.name, f.File.Size) }

func (f *probedFile) Sync() error { return f.fs.call("sync", f.name, f.File.Sync) }

func (f *probedFile) Truncate(size int64) error {
	return f.fs.call("truncate", f.name, func() error { return f.File.Truncate(size) })
}

func (f *probedFile) Close() error {
	f.fs.openFiles--
	return f.File.Close()
}
