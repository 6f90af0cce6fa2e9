package log

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// A damageRig holds two replicas of the log from damagedLog. The test damages own.
type damageRig struct {
	*testing.T
	fs         *disktest.FS
	own, other *Log
	want       [][]byte
	segments   []string
}

func newDamageRig(t *testing.T) *damageRig {
	names, files, want := damagedLog(t)
	r, others := &damageRig{T: t, fs: disktest.New(), want: want}, disktest.New()
	for _, name := range names {
		putFile(t, r.fs, "/t/"+name, files[name])
		if strings.HasSuffix(name, logfile.LogSuffix) {
			r.segments = append(r.segments, "/t/"+name)
		}
	}
	must.NoError(t, r.fs.SyncDir("/t"))
	r.other = open(t, "/t", DefaultConfig(), WithFS(others)) // it rolls elsewhere
	must.NoError(t, errorOf(r.other.AppendAsFollower(slices.Concat(want...), new(wal.Reservation))))
	return r
}

func (r *damageRig) open() {
	r.Helper()
	r.own = open(r.T, "/t", smallConfig(), WithFS(r.fs), WithTolerance(Tolerance{MaxEpoch: damagedEpoch}))
}

func (r *damageRig) reopen() {
	r.Helper()
	must.NoError(r.T, r.own.Close())
	r.open()
}

// forgetShutdown leaves the files as they are after a sync and a crash.
func (r *damageRig) forgetShutdown() {
	putFile(r.T, r.fs, "/t/"+logfile.CleanFile, logfile.CleanMarker{End: r.other.End(), ActiveBase: -1}.Encode())
	must.NoError(r.T, r.fs.Remove(logfile.Name("/t", r.other.End(), logfile.SnapshotSuffix)))
}

func (r *damageRig) content(name string) []byte {
	b, err := disk.ReadFile(r.fs, name)
	must.NoError(r.T, err)
	return b
}

func scrubbed(t *testing.T, l *Log) []Damage {
	t.Helper()
	must.NoError(t, l.Scrub(0, l.End(), func(Scrubbed) error { return nil }))
	return l.Damage()
}

func copyingFrom(own, other *Log) RepairPolicy {
	return RepairPolicy{Others: []Source{func(_ context.Context, from, to int64) (Piece, error) {
		p, err := other.Piece(from, to)
		if err == nil && !p.Missing {
			err = own.CheckPiece(from, p)
		}
		return p, err
	}}}
}

// refused counts the batches that cannot be read. All others must be as they were written.
func (r *damageRig) refused() (n int) {
	r.Helper()
	for i, b := range r.want {
		s, err := r.own.Span(record.Batch(b).BaseOffset(), r.own.End(), 300, true)
		if err != nil {
			wantRefused(r.T, err)
			n++
			continue
		}
		got := make([]byte, s.Size())
		must.NoError(r.T, errorOf(s.ReadAt(got, 0)))
		s.Release()
		if len(got) < len(b) || !bytes.HasPrefix(slices.Concat(r.want[i:]...), got) {
			r.Fatalf("batch %d was served with other bytes", i)
		}
	}
	return n
}

func (r *damageRig) wantHealed() {
	r.Helper()
	scrubbed(r.T, r.own)
	must.NoError(r.T, r.own.Repair(r.Context(), copyingFrom(r.own, r.other)))
	for range 2 {
		if left := scrubbed(r.T, r.own); r.refused() > 0 || r.own.NeedsRepair() {
			r.Fatalf("still damaged: %+v", left)
		}
		aborted, err := r.own.AbortedTransactions(0, r.own.End())
		must.NoError(r.T, err)
		wantAborted(r.T, aborted, 0, r.want)
		wantSame(r.T, "producers", fmt.Sprint(r.own.Producers()), fmt.Sprint(r.other.Producers()))
		r.reopen()
	}
}

// inEveryState applies harm to a log that is running and has been read, to a stopped one and to a crashed one.
func inEveryState(t *testing.T, name string, harm, check func(*damageRig)) {
	for _, state := range []string{"running", "stopped", "crashed"} {
		t.Run(name+"/"+state, func(t *testing.T) {
			r := newDamageRig(t)
			switch state {
			case "running":
				r.open()
				wantSame(t, "refused batches", r.refused(), 0)
			case "crashed":
				r.forgetShutdown()
			}
			harm(r)
			if r.own == nil {
				r.open()
			}
			wantSame(t, "end", r.own.End(), r.other.End())
			check(r)
		})
	}
}

//test:omit race portable
func TestAFlippedBitCostsOneBatchUntilItIsRepaired(t *testing.T) {
	slow.Test(t)
	sample := newDamageRig(t)
	for _, name := range sample.segments {
		for at := 0; at < len(sample.content(name)) && !t.Failed(); at += 17 {
			inEveryState(t, fmt.Sprint(name, "@", at), func(r *damageRig) { flipBit(r.T, r.fs, name, 8*at+at%8) }, func(r *damageRig) {
				wantSame(r.T, "refused batches", r.refused(), 1)
				r.wantHealed()
			})
		}
	}
}

func TestLostBytesAreRepaired(t *testing.T) {
	segments := newDamageRig(t).segments
	for i, name := range segments {
		inEveryState(t, "zeroed"+name, func(r *damageRig) {
			b := r.content(name)
			clear(b[len(b)/4 : len(b)*3/4])
			putFile(r.T, r.fs, name, b)
		}, (*damageRig).wantHealed)
		inEveryState(t, "shortened"+name, func(r *damageRig) { putFile(r.T, r.fs, name, r.content(name)[:70]) }, (*damageRig).wantHealed)
		inEveryState(t, "emptied"+name, func(r *damageRig) { putFile(r.T, r.fs, name, nil) }, (*damageRig).wantHealed)
		inEveryState(t, "missing"+name, func(r *damageRig) { must.NoError(r.T, r.fs.Remove(name)) }, (*damageRig).wantHealed)
		inEveryState(t, "missing from"+name, func(r *damageRig) {
			for _, name := range segments[i:] {
				must.NoError(r.T, r.fs.Remove(name))
			}
		}, (*damageRig).wantHealed)
	}
}

func TestIndexesOfARunningLogAreRebuilt(t *testing.T) {
	names, _, _ := damagedLog(t)
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, "index") }) {
		for _, emptied := range []bool{false, true} {
			r := newDamageRig(t)
			r.open()
			must.NoError(t, errorOf(r.own.AbortedTransactions(0, r.own.End())))
			if emptied || len(r.content("/t/"+name)) == 0 {
				putFile(t, r.fs, "/t/"+name, nil)
			} else {
				flipByte(t, r.fs, "/t/"+name, 7)
			}
			wantSame(t, "refused batches", r.refused(), 0)
			wantSame(t, "lookup by time", fmt.Sprint(r.own.OffsetForTime(1000)), "0 1000 0 true <nil>")
			r.wantHealed()
		}
	}
}

// badSector fails every read that touches one byte of a file, until the file is replaced.
type badSector struct {
	disk.FS
	name string
}

type badSectorFile struct{ disk.File }

func (b *badSector) OpenFile(name string, flag int) (disk.File, error) {
	f, err := b.FS.OpenFile(name, flag)
	if err == nil && name == b.name {
		f = badSectorFile{f}
	}
	return f, err
}

func (b *badSector) Rename(from, to string) error {
	if to == b.name {
		b.name = ""
	}
	return b.FS.Rename(from, to)
}

func (f badSectorFile) ReadAt(p []byte, at int64) (int, error) {
	if at <= 100 && at+int64(len(p)) > 100 {
		return 0, &fs.PathError{Op: "read", Err: syscall.EIO}
	}
	return f.File.ReadAt(p, at)
}

func TestAnUnreadableSectorIsRepaired(t *testing.T) {
	for _, name := range newDamageRig(t).segments {
		r := newDamageRig(t)
		r.own = open(t, "/t", smallConfig(), WithFS(&badSector{r.fs, name}), WithTolerance(Tolerance{}))
		if r.refused() == 0 {
			t.Errorf("all of %s was served", name)
		}
		r.wantHealed()
	}
}

func TestDamageWithoutACopyStaysUntilItIsSkipped(t *testing.T) {
	r := newDamageRig(t)
	size := int64(len(r.want[0]))
	r.open()
	flipByte(t, r.fs, r.segments[0], size+70)
	flipByte(t, r.fs, r.segments[0], 2*size+70)
	flipByte(t, r.other.dir.fsys.(*disktest.FS), r.segments[0], size+70)
	wantSame(t, "refused batches", r.refused(), 2)
	policy := copyingFrom(r.own, r.other)
	must.NoError(t, r.own.Repair(t.Context(), policy))
	r.reopen()
	wantSame(t, "refused batches after the repair", r.refused(), 1)

	policy = copyingFrom(r.own, r.other)
	policy.Skip = func(from, to int64) bool { return from == 2 && to == 4 }
	must.NoError(t, r.own.Repair(t.Context(), policy))
	r.reopen()
	r.want[1] = record.NewSkip(2, 1, 0)
	wantSame(t, "refused batches after the skip", r.refused(), 0)
	wantSame(t, "next record", fmt.Sprint(r.own.NextRecord(2, r.own.End())), "4 <nil>")
}

func TestTruncationKeepsEarlierDamage(t *testing.T) {
	for keep := range 7 {
		r := newDamageRig(t)
		r.open()
		b, size := r.content(r.segments[0]), len(r.want[0])
		clear(b[size : 3*size])
		putFile(t, r.fs, r.segments[0], b)
		to := record.Batch(r.want[keep]).BaseOffset()
		must.NoError(t, r.own.Truncate(to))
		wantSame(t, "end", r.own.End(), to)
		must.NoError(t, errorOf(r.own.AppendAsFollower(slices.Concat(r.want[keep:]...), new(wal.Reservation))))
		r.reopen()
		r.wantHealed()
	}
}

func TestALostMarkerExposesNoAbortedRecords(t *testing.T) {
	r := newDamageRig(t)
	must.NoError(t, r.fs.Remove(r.segments[1]))
	r.open()
	for range 2 {
		wantRefused(t, errorOf(r.own.AbortedTransactions(0, r.own.End())))
		r.reopen()
	}
	r.wantHealed()
}

func TestAPieceOfAnotherHistoryIsRefused(t *testing.T) {
	r := newDamageRig(t)
	r.open()
	must.NoError(t, r.other.Truncate(2))
	mustAppend(t, r.other, 5, batchOf(2, "other", 1))
	p, err := r.other.Piece(2, 4)
	must.NoError(t, err)
	if r.own.CheckPiece(2, p) == nil {
		t.Error("records of another leader epoch were accepted")
	}
}

//test:omit race:gate
func TestRepairSurvivesAPowerCut(t *testing.T) {
	for budget, done := 0, false; !done; budget++ {
		r := newDamageRig(t)
		must.NoError(t, errors.Join(r.fs.Remove(r.segments[1]), r.fs.SyncDir("/t")))
		r.open()
		last := r.segments[len(r.segments)-1]
		b := r.content(last)
		b[70] ^= 1
		putFile(t, r.fs, last, b)
		before := r.refused()
		r.fs.Budget = budget
		done = r.own.Repair(t.Context(), copyingFrom(r.own, r.other)) == nil
		r.fs.Crash(rand.New(rand.NewPCG(uint64(budget), 0)))
		r.fs.Budget = -1
		r.open()
		if r.own.End() != r.other.End() || r.refused() > before {
			t.Fatalf("cut after %d calls: the log ends at %d, with damage %+v", budget, r.own.End(), r.own.Damage())
		}
		r.wantHealed()
	}
}

// damageAndRepair destroys the end of a segment, and repairs it from a replica that has compacted at other times.
func (m *cleanModel) damageAndRepair(own, other *Log) {
	segments := own.pub.view.Load().segments
	s := segments[m.pick.IntN(len(segments))]
	size := int(s.size.Load())
	if size == 0 || own.Start() != other.Start() {
		return
	}
	at := m.pick.IntN(size)
	policy := copyingFrom(own, other)
	policy.Compacted = true
	err := errors.Join(errorOf(s.file.WriteAt(bytes.Repeat([]byte{0xa5}, size-at), int64(at))),
		own.Scrub(0, own.End(), func(Scrubbed) error { return nil }), own.Repair(context.Background(), policy))
	if err != nil || own.NeedsRepair() {
		m.fail("repair: %v; left: %+v", err, own.Damage())
	}
	m.check(own)
}

func TestScrubRebuildsAMissingTransactionIndex(t *testing.T) {
	r := newDamageRig(t)
	for _, name := range r.segments {
		must.NoError(t, disk.RemoveIfThere(r.fs, strings.TrimSuffix(name, logfile.LogSuffix)+logfile.TxnIndexSuffix))
	}
	r.open()
	r.wantHealed()
}

func TestACutOfCommittedRecordsIsAnnounced(t *testing.T) {
	refused := errors.New("no room")
	for committed, want := range map[int64]error{0: nil, 2: refused} {
		fsys, b := disktest.New(), batchOf(1, "r", 1)
		content := slices.Concat(placed(0, 0, slices.Clone(b)), placed(1, 0, b))
		content[len(b)-1] ^= 1
		putFile(t, fsys, logfile.Name("/t", 0, logfile.LogSuffix), content)
		_, err := Open("/t", smallConfig(), slog.New(slog.DiscardHandler), WithFS(fsys),
			WithTolerance(Tolerance{Committed: committed}), WithBeforeCut(func([]string) error { return refused }))
		if !errors.Is(err, want) {
			t.Errorf("committed up to %d: got %v, want %v", committed, err, want)
		}
	}
}

// The metadata may have gone back, so a batch from a later epoch is more than a torn write.
func TestACutOfALaterEpochIsAnnounced(t *testing.T) {
	for name, tt := range map[string]struct {
		maxEpoch  int32
		missing   int // bytes of the last batch
		end       int64
		announced bool
	}{
		"known epoch":    {maxEpoch: 6, end: 2},
		"later epoch":    {maxEpoch: 5, end: 1, announced: true},
		"later and torn": {maxEpoch: 5, missing: 1, end: 1},
	} {
		fsys, announced := disktest.New(), false
		content := slices.Concat(placed(0, 5, batchOf(1, "r", 1)), placed(1, 6, batchOf(1, "r", 1)))
		putFile(t, fsys, logfile.Name("/t", 0, logfile.LogSuffix), content[:len(content)-tt.missing])
		l := open(t, "/t", smallConfig(), WithFS(fsys), WithTolerance(Tolerance{MaxEpoch: tt.maxEpoch}),
			WithBeforeCut(func([]string) error { announced = true; return nil }))
		wantSame(t, name, fmt.Sprint(l.End(), announced), fmt.Sprint(tt.end, tt.announced))
	}
}

func TestLeadersAppendOnABackendSurvivesAKill(t *testing.T) {
	fsys, cfg := disktest.New(), smallConfig()
	cfg.Sync = SyncElsewhere
	l := open(t, "/t", cfg, WithFS(fsys), WithFiles(filecache.New(10)))
	for range 3 {
		mustAppend(t, l, 0, batchOf(1, "r", 1))
	}
	fsys.Kill()
	wantSame(t, "end", open(t, "/t", cfg, WithFS(fsys)).End(), 3)
}

func TestDamageBeforeAnExplicitSyncIsNoTornWrite(t *testing.T) {
	fsys, cfg := disktest.New(), smallConfig()
	cfg.Sync = SyncElsewhere
	l := open(t, "/t", cfg, WithFS(fsys))
	for range 3 {
		mustAppend(t, l, 0, batchOf(1, "r", 1))
	}
	mustSync(t, l)
	fsys.Kill()
	flipByte(t, fsys, logfile.Name("/t", 0, logfile.LogSuffix), 65)
	l = open(t, "/t", cfg, WithFS(fsys), WithTolerance(Tolerance{}))
	wantSame(t, "end and damaged ranges", fmt.Sprint(l.End(), len(l.Damage())), "3 1")
}

func TestAnUnreadableSectorWithoutACopyBlocksNoOtherRepair(t *testing.T) {
	fsys, others, name := disktest.New(), disktest.New(), logfile.Name("/t", 0, logfile.LogSuffix)
	own, other := open(t, "/t", DefaultConfig(), WithFS(&badSector{fsys, name})), open(t, "/t", DefaultConfig(), WithFS(others))
	for range 4 {
		mustAppend(t, own, 0, batchOf(1, strings.Repeat("r", 2*sectorBytes), 1))
		mustAppend(t, other, 0, batchOf(1, strings.Repeat("r", 2*sectorBytes), 1))
	}
	others.Rot(name, 100, 1)
	fsys.Rot(name, int(own.Size())-10, 1)
	wantSame(t, "damaged ranges", len(scrubbed(t, own)), 2)
	must.NoError(t, own.Repair(t.Context(), copyingFrom(own, other)))
	if left := scrubbed(t, own); len(left) != 1 || left[0].To != 1 {
		t.Errorf("damage %+v, want only offset 0", left)
	}
}

func TestAFailedSkipSetsNothingAside(t *testing.T) {
	r := newDamageRig(t)
	r.open()
	flipByte(t, r.fs, r.segments[0], 70)
	flipByte(t, r.fs, r.segments[0], 2*int64(len(r.want[0]))+70)
	wantSame(t, "refused batches", r.refused(), 2)
	broken, saved := errors.New("interrupted"), 0
	policy := RepairPolicy{
		Others: []Source{func(_ context.Context, from, to int64) (Piece, error) {
			if from > 0 && broken != nil {
				return Piece{}, broken
			}
			return Piece{Next: to, Missing: true}, nil
		}},
		Skip:       func(_, _ int64) bool { return true },
		BeforeSkip: func([]Damage) error { saved++; return nil },
	}
	err := r.own.Repair(t.Context(), policy)
	wantSame(t, "error and copies", fmt.Sprint(err, saved), "interrupted 0")
	broken = nil
	must.NoError(t, r.own.Repair(t.Context(), policy))
	wantSame(t, "copies", saved, 1)
}
