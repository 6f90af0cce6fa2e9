package log

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

const testPoolBytes = 16 * filecache.MaxTail

// setRoute does for the active segment what the page cache's manager does in a burst.
func setRoute(l *Log, route filecache.Route) error {
	_, err := l.pub.view.Load().active().file.WriteBack(route)
	return err
}

func lastBatchInPool(l *Log) bool {
	s := l.pub.view.Load().active()
	return s.file.InPool(s.size.Load()-1, s.size.Load())
}

func TestBurstUsesThePoolWhileReadersKeepUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := openCached(t, disktest.New(), 1, testPoolBytes, WithFiles(filecache.NewWithPool(10, testPoolBytes)))
		l := w.logs[0]
		for _, step := range []struct {
			name   string
			before func()
			grow   int64
			want   bool
		}{
			{"without readers", func() {}, 4 * writeBackBytes, false},
			{"with a reader at the end", func() { l.pub.pages.Read(l.End()) }, 2 * testPoolBytes, true},
			{"with a reader behind the pool", func() { l.pub.pages.Read(0) }, 2 * writeBackBytes, false},
			{"once it has caught up", func() { time.Sleep(time.Minute); l.pub.pages.Read(l.End()) }, 4 * writeBackBytes, true},
		} {
			step.before()
			grow(t, l, l.Size()+step.grow)
			if got := lastBatchInPool(l); got != step.want {
				t.Errorf("%s: in the pool: %v", step.name, got)
			}
		}
		must.NoError(t, w.close())
	})
}

// A fetch trusts the pool. Once the bytes have left it, the disk is checked again.
func TestDamageIsFoundOnceBytesLeaveThePool(t *testing.T) {
	fsys, files := disktest.New(), filecache.NewWithPool(10, testPoolBytes)
	w := openCommitted(t, fsys, 1, nil, WithFiles(files))
	l := w.logs[0]
	must.NoError(t, setRoute(l, filecache.DirectKept))
	want := batchOf(1, strings.Repeat("v", 200<<10), 1)
	mustAppend(t, l, 0, want)
	must.NoError(t, files.Flush())
	flipByte(t, fsys, l.pub.view.Load().active().name(), 100<<10)
	if got, _, err := fetched(l, 0, 1<<20); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the pool's copy was not sent: %v", err)
	}
	must.NoError(t, setRoute(l, filecache.DirectKept))
	for l.Size() < 2*testPoolBytes {
		mustAppend(t, l, 0, batchOf(1, strings.Repeat("v", 200<<10), 1))
		mustSync(t, l)
	}
	if _, _, err := fetched(l, 0, 1<<20); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v, want the damage", err)
	}
	must.NoError(t, w.close())
}

// A large append is acknowledged while its last block is only in the pool and in its frame. The sync that should store
// that block fails, so the replay must not trust the page cache for it.
func TestFailedSyncOfTheLastBlock(t *testing.T) {
	fsys := disktest.New()
	w := openCommitted(t, fsys, 1, func(c *wal.CommitConfig) { c.SegmentBytes, c.SizeBytes = 2<<20, 8<<20 },
		WithFiles(filecache.NewWithPool(10, testPoolBytes)))
	l := w.logs[0]
	must.NoError(t, setRoute(l, filecache.DirectKept))
	want := batchOf(1, strings.Repeat("v", 201<<10), 1)
	mustAppend(t, l, 0, want)
	mustSync(t, l)
	file := l.pub.view.Load().active().file
	must.NoError(t, file.Flush())
	fsys.FailAfter = 0
	if err := file.Sync(); !errors.Is(err, disktest.ErrDisk) {
		t.Fatalf("got %v, want the sync to fail", err)
	}
	w.die(fsys)
	fsys.Kill()
	openCommitted(t, fsys, 1, nil).die(fsys)
	fsys.Crash(rand.New(rand.NewPCG(1, 1)))
	w = openCommitted(t, fsys, 1, nil)
	if got, _, err := fetched(w.logs[0], 0, 1<<20); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the acknowledged batch is lost: %v", err)
	}
	must.NoError(t, w.close())
}

// The previous release's replay takes all of a large append for durable in its segment.
func TestSyncTails(t *testing.T) {
	for _, syncsTails := range []bool{false, true} {
		fsys := disktest.New()
		w := openCommitted(t, fsys, 1, func(c *wal.CommitConfig) { c.SegmentBytes, c.SizeBytes = 2<<20, 8<<20 },
			WithFiles(filecache.NewWithPool(10, testPoolBytes)))
		w.c.SyncTails(syncsTails)
		l := w.logs[0]
		must.NoError(t, setRoute(l, filecache.DirectKept))
		want := batchOf(1, strings.Repeat("v", 201<<10), 1)
		mustAppend(t, l, 0, want)
		mustSync(t, l)
		w.die(fsys)
		fsys.Crash(rand.New(rand.NewPCG(1, 1)))
		got, err := disk.ReadFile(fsys, l.dir.offsetFile(0, logfile.LogSuffix))
		must.NoError(t, err)
		if whole := bytes.Equal(got, want); whole != syncsTails {
			t.Errorf("with SyncTails(%v), the segment has %d of %d bytes", syncsTails, len(got), len(want))
		}
	}
}

// fetched reads a span as the server sends it: what the pool lends, and then the rest.
func fetched(l *Log, from int64, maxBytes int) (batches []byte, lent int, err error) {
	s, err := l.Span(from, l.End(), maxBytes, true)
	if s == nil {
		return nil, 0, err
	}
	defer s.Release()
	s.Lend(0, int64(s.Size()), func(pieces [][]byte) { batches = slices.Concat(pieces...) })
	lent = len(batches)
	rest := make([]byte, s.Size()-lent)
	if len(rest) > 0 {
		_, err = s.ReadAt(rest, int64(lent))
	}
	return append(batches, rest...), lent, err
}

// poolModel is a log with a pool, a replica without one, and the batches that both must have. Each batch has one record.
type poolModel struct {
	t          *testing.T
	random     *rand.Rand
	fsys       *disktest.FS
	files      *filecache.Cache
	own, other *Log
	batches    []record.Batch
}

// TestMemoryAndFileGiveTheSameBytes reads across truncations, rolls, repairs and the ends of bursts.
func TestMemoryAndFileGiveTheSameBytes(t *testing.T) {
	slow.Test(t)
	var fromPool, fromFile int
	for seed := range uint64(6) {
		m := &poolModel{t: t, random: rand.New(rand.NewPCG(seed, 5)), fsys: disktest.New(), files: filecache.NewWithPool(20, 4*filecache.MaxTail)}
		w := openCommitted(t, m.fsys, 1, nil, WithFiles(m.files))
		m.own, m.other = w.logs[0], open(t, "/other", DefaultConfig(), WithFS(disktest.New()))
		for step := range 250 {
			m.step()
			if len(m.batches) == 0 {
				continue
			}
			from := max(0, len(m.batches)-1-m.random.IntN(1<<m.random.IntN(7)))
			got, lent, err := fetched(m.own, int64(from), 1<<(12+m.random.IntN(10)))
			if err != nil || len(got) == 0 || !m.startsWith(from, got) {
				t.Fatalf("seed %d, step %d: the %d bytes from offset %d, of which %d were lent, are wrong: %v", seed, step, len(got), from, lent, err)
			}
			fromPool, fromFile = fromPool+lent, fromFile+len(got)-lent
		}
		if damage := scrubbed(t, m.own); damage != nil {
			t.Errorf("seed %d: the files differ from the appends: %v", seed, damage)
		}
		must.NoError(t, w.close(), m.other.Close())
	}
	if fromPool == 0 || fromFile == 0 {
		t.Errorf("%d bytes came from the pool, and %d from the files", fromPool, fromFile)
	}
}

func (m *poolModel) startsWith(offset int, got []byte) bool {
	for _, b := range m.batches[offset:] {
		rest, found := bytes.CutPrefix(got, b)
		if !found {
			break
		}
		got = rest
	}
	return len(got) == 0
}

func (m *poolModel) step() {
	switch n := m.random.IntN(100); {
	case n < 65:
		m.append()
	case n < 83:
		must.NoError(m.t, setRoute(m.own, filecache.DirectKept))
	case n < 86:
		must.NoError(m.t, setRoute(m.own, filecache.Cached))
	case n < 90:
		must.NoError(m.t, m.files.FlushSlow())
	case n < 94:
		m.batches = m.batches[:max(0, len(m.batches)-m.random.IntN(5))]
		must.NoError(m.t, m.own.Truncate(int64(len(m.batches))), m.other.Truncate(int64(len(m.batches))))
	case n < 97:
		must.NoError(m.t, m.own.writer.sealActive())
	default:
		m.damageAndRepair()
	}
}

func (m *poolModel) append() {
	b := batchOf(1, strings.Repeat(fmt.Sprint(m.random.Uint32()), 1+m.random.IntN(1<<(8+m.random.IntN(8)))), 1)
	mustAppend(m.t, m.own, 0, b)
	_, err := m.other.AppendAsFollower(b, &wal.Reservation{})
	must.NoError(m.t, err)
	m.batches = append(m.batches, b)
}

// damageAndRepair damages the last batch on the disk, while the pool may still have it.
func (m *poolModel) damageAndRepair() {
	s := m.own.pub.view.Load().active()
	if s.size.Load() == 0 {
		return
	}
	mustSync(m.t, m.own)
	must.NoError(m.t, s.file.Flush())
	flipByte(m.t, m.fsys, s.name(), s.size.Load()-2)
	if scrubbed(m.t, m.own) == nil {
		m.t.Fatal("the scrubber has read the pool instead of the disk")
	}
	must.NoError(m.t, m.own.Repair(m.t.Context(), copyingFrom(m.own, m.other)))
}
