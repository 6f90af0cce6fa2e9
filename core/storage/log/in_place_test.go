package log

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/inspect"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/core/storage/wal/ring"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

const (
	inPlaceBytes   = 20_000
	inPlaceSegment = "/data/t-0/00000000000000000000.log"
)

func paddedBatch(size int) record.Batch { return batchOf(1, strings.Repeat("x", size), 1) }

// openInPlace opens two logs that write appends of inPlaceBytes once.
func openInPlace(t *testing.T, fsys disk.FS, opts ...Option) *committed {
	t.Helper()
	return openCommitted(t, fsys, 2, func(c *wal.CommitConfig) { c.InPlaceBytes, c.SegmentBytes, c.SizeBytes = inPlaceBytes, 256<<10, 1<<20 }, opts...)
}

// wantFrameTypes checks the frames of the first log.
func wantFrameTypes(t *testing.T, fsys disk.FS, want ...ring.Type) {
	t.Helper()
	var got []ring.Type
	_, err := ring.Inspect(fsys, "/data/wal", func(ring.Inspection) {}, func(f ring.Inspected) error {
		if f.Needed && !f.Padding && f.Owner.Part == 0 {
			got = append(got, f.Type)
		}
		return nil
	})
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got frames of the types %v, %v; want %v", got, err, want)
	}
}

func TestWhichAppendsAreWrittenOnce(t *testing.T) {
	for name, tt := range map[string]struct {
		mode SyncMode
		size int
		want []ring.Type
	}{
		"large":                {SyncAlways, inPlaceBytes, []ring.Type{ring.InPlace, ring.InPlace}},
		"small":                {SyncAlways, inPlaceBytes - 100, []ring.Type{ring.Batches, ring.Batches}},
		"interval":             {SyncInterval, inPlaceBytes, []ring.Type{ring.Batches, ring.Batches}},
		"os":                   {SyncOS, inPlaceBytes, nil},
		"on a consensus topic": {SyncElsewhere, inPlaceBytes, nil},
	} {
		t.Run(name, func(t *testing.T) {
			fsys := disktest.New()
			w := openInPlace(t, fsys)
			defer w.close()
			l, cfg, b := w.logs[0], DefaultConfig(), paddedBatch(tt.size)
			cfg.Sync = tt.mode
			must.NoError(t, l.Reconfigure(cfg))
			mustAppend(t, l, 0, b)
			mustSync(t, l)
			b.SetBaseOffset(1)
			_, err := l.AppendAsFollower(b, &wal.Reservation{})
			must.NoError(t, errors.Join(err, w.c.Commit()))
			wantFrameTypes(t, fsys, tt.want...)
			if w.queued() != 0 {
				t.Errorf("%d bytes remain reserved", w.queued())
			}
		})
	}
}

func TestAppendsThatWaitTogetherAreWrittenOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := &gateFS{FS: disktest.New()}
		w := openInPlace(t, fsys)
		defer w.close()
		release := fsys.hold()
		for range 5 { // the first is in the round that hangs
			mustAppend(t, w.logs[0], 0, paddedBatch(inPlaceBytes/2))
			synctest.Wait()
		}
		release()
		mustSync(t, w.logs[0])
		wantFrameTypes(t, fsys, ring.Batches, ring.Batches, ring.Batches, ring.Batches, ring.InPlace)
	})
}

// hangingSegment makes the first sync of inPlaceSegment wait for its result.
type hangingSegment struct {
	*disktest.FS
	begun  atomic.Bool
	result chan error
}

func (h *hangingSegment) OpenFile(name string, flag int) (disk.File, error) {
	f, err := h.FS.OpenFile(name, flag)
	if err != nil || name != inPlaceSegment {
		return f, err
	}
	return hangingSegmentFile{f, h}, nil
}

type hangingSegmentFile struct {
	disk.File
	fs *hangingSegment
}

func (f hangingSegmentFile) Sync() error {
	if !f.fs.begun.Swap(true) {
		if err := <-f.fs.result; err != nil {
			return err
		}
	}
	return f.File.Sync()
}

func TestSegmentSyncHangs(t *testing.T) {
	for name, result := range map[string]error{"and succeeds": nil, "and fails": syscall.EIO, "on a full disk": syscall.ENOSPC} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fsys := &hangingSegment{FS: disktest.New(), result: make(chan error)}
				w := openInPlace(t, fsys)
				defer w.close()
				bulk, other := w.logs[0], w.logs[1]
				mustAppend(t, bulk, 0, paddedBatch(inPlaceBytes))
				synctest.Wait()
				mustAppend(t, bulk, 0, paddedBatch(10))
				for _, size := range []int{10, inPlaceBytes} {
					mustAppend(t, other, 0, paddedBatch(size))
					mustSync(t, other)
				}
				time.Sleep(time.Second)
				if _, age := w.c.Progress(); age != time.Second || bulk.Durable() != 0 {
					t.Errorf("the oldest step has the age %v, and %d records are durable; want 1s and none", age, bulk.Durable())
				}
				fsys.result <- result
				synctest.Wait()
				for _, err := range []error{bulk.Sync(t.Context(), 2), other.Err(), w.c.Err()} {
					if !errors.Is(err, result) {
						t.Errorf("got %v, want %v", err, result)
					}
				}
				if result == nil {
					wantFrameTypes(t, fsys, ring.InPlace, ring.Batches)
				} else {
					wantFrameTypes(t, fsys)
				}
			})
		})
	}
}

func TestSmallAppendsPassAQueueFullOfLargeOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := &hangingSegment{FS: disktest.New(), result: make(chan error)}
		large := paddedBatch(inPlaceBytes)
		w := openCommitted(t, fsys, 2, func(c *wal.CommitConfig) { c.InPlaceBytes, c.QueueBytes = inPlaceBytes, int64(len(large)) })
		defer w.close()
		mustAppend(t, w.logs[0], 0, large)
		second := make(chan error)
		go func() {
			_, err := w.logs[0].AppendAsLeader(0, large, AppendOptions{})
			second <- err
		}()
		synctest.Wait()
		mustAppend(t, w.logs[1], 0, paddedBatch(10))
		mustSync(t, w.logs[1])
		if w.logs[0].End() != 1 {
			t.Error("the full queue took a large append")
		}
		fsys.result <- nil
		must.NoError(t, <-second)
	})
}

// crashAfterRange acknowledges a small batch and a range of three more, and cuts the power. It returns the segment.
func crashAfterRange(t *testing.T, fsys *disktest.FS) []byte {
	w := openInPlace(t, fsys)
	mustAppend(t, w.logs[0], 3, paddedBatch(10))
	mustAppend(t, w.logs[0], 3, bytes.Repeat(paddedBatch(inPlaceBytes/2), 3))
	mustSync(t, w.logs[0])
	w.die(fsys)
	fsys.Crash(rand.New(rand.NewPCG(1, 1)))
	return fsys.Files()[inPlaceSegment]
}

// The range is the end of the log, where only its frame tells damage from a torn write.
func TestDamageInARange(t *testing.T) {
	small, large := len(paddedBatch(10)), len(paddedBatch(inPlaceBytes/2))
	last := small + 2*large
	rot := func(at int) func(*disktest.FS) { return func(fsys *disktest.FS) { fsys.Rot(inPlaceSegment, at, 4) } }
	for name, tt := range map[string]struct {
		harm     func(*disktest.FS)
		from, to int64 // the damaged offsets
	}{
		"first block":  {harm: rot(small + 100)},
		"last block":   {harm: rot(last + large - 1)},
		"base offset":  {harm: rot(last + 7)},
		"length":       {harm: rot(last + 11)},
		"leader epoch": {harm: rot(last + 15)},
		"middle batch": {rot(last - 100), 2, 3},
		"last batch":   {rot(last + 100), 3, 4},
		"missing file": {func(fsys *disktest.FS) { fsys.Restore(inPlaceSegment, nil) }, 1, 4},
	} {
		t.Run(name, func(t *testing.T) {
			fsys := disktest.New()
			intact := crashAfterRange(t, fsys)
			tt.harm(fsys)
			for range 2 { // the second start has no frame
				w := openInPlace(t, fsys, WithTolerance(Tolerance{Alone: true, MaxEpoch: 9}))
				var got Damage
				if all := w.logs[0].Damage(); len(all) > 0 {
					got = all[0].joined(all[len(all)-1])
				}
				_, err := w.logs[0].Read(tt.from, 4, 1<<20, true)
				if w.logs[0].End() != 4 || errors.Is(err, ErrDamaged) != (tt.to > 0) || got.To > 0 && (got.From != tt.from || got.To != tt.to) {
					t.Errorf("the log ends at %d with the damage %+v and the read error %v, want 4 and the offsets %d to %d", w.logs[0].End(), got, err, tt.from, tt.to)
				}
				w.die(fsys)
			}
			if tt.to == 0 && !bytes.Equal(fsys.Files()[inPlaceSegment], intact) {
				t.Error("the segment was not restored")
			}
		})
	}
}

// The error makes the replica record its loss before it truncates, so that it is not elected as complete.
func TestAReplicaReportsTheDamagedEndOfARange(t *testing.T) {
	fsys := disktest.New()
	fsys.Rot(inPlaceSegment, len(crashAfterRange(t, fsys))-inPlaceBytes/4, 4)
	for range 2 {
		if _, err := tryCommitted(fsys, 1, nil, WithTolerance(Tolerance{MaxEpoch: 9})); !errors.Is(err, ErrDamaged) {
			t.Fatalf("got %v, want ErrDamaged", err)
		}
	}
}

func TestOfflineToolsSeeRanges(t *testing.T) {
	fsys := disktest.New()
	crashAfterRange(t, fsys)
	var last record.Batch
	must.NoError(t, wal.Peek(fsys, wal.CommitConfig{DataDir: "/data", Dir: "/data/wal"}, func(_ wal.Owner, b []byte) { last = slices.Clone(b) }))
	if last.LastOffset() != 3 || last.LeaderEpoch() != 3 {
		t.Errorf("the commit log ends with offset %d in epoch %d, want 3 and 3", last.LastOffset(), last.LeaderEpoch())
	}
	var dump strings.Builder
	must.NoError(t, inspect.CommitLog(fsys, &dump, "/data/wal", inspect.Options{}))
	if !strings.Contains(dump.String(), "type: inPlace") || !strings.Contains(dump.String(), "baseOffset: 1 lastOffset: 3") {
		t.Errorf("the dump lacks the range:\n%s", &dump)
	}
}
