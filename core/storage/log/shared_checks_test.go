package log

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/test/must"
)

// meteredFS counts the bytes that are read from segments.
type meteredFS struct {
	disk.FS
	read  atomic.Int64
	delay time.Duration // of each such read
}

func (m *meteredFS) OpenFile(name string, flag int) (disk.File, error) {
	f, err := m.FS.OpenFile(name, flag)
	if err != nil || !strings.HasSuffix(name, logfile.LogSuffix) {
		return f, err
	}
	return meteredFile{f, m}, nil
}

type meteredFile struct {
	disk.File
	fsys *meteredFS
}

func (f meteredFile) ReadAt(p []byte, at int64) (int, error) {
	time.Sleep(f.fsys.delay)
	f.fsys.read.Add(int64(len(p)))
	return f.File.ReadAt(p, at)
}

// sharedLog is one segment of 2 MB, in 500 batches of two records.
type sharedLog struct {
	*Log
	t    *testing.T
	fsys *meteredFS
}

func onSharedLog(t *testing.T, test func(*testing.T, sharedLog)) {
	synctest.Test(t, func(t *testing.T) {
		fsys := &meteredFS{FS: disktest.New()}
		l := sharedLog{open(t, "/t", DefaultConfig(), WithFS(fsys)), t, fsys}
		defer l.Close()
		l.fill()
		test(t, l)
	})
}

func (l sharedLog) fill() {
	for l.End() < 1000 {
		mustAppend(l.t, l.Log, 0, batchOf(2, strings.Repeat("v", 2000), 1))
	}
	mustSync(l.t, l.Log)
}

func (l sharedLog) locate(from, upTo int64) *Span {
	s, err := l.Locate(from, upTo, 1<<30, true)
	must.NoError(l.t, err)
	l.t.Cleanup(s.Release)
	return s
}

// cost returns how many bytes are read to approve some offsets.
func (l sharedLog) cost(from, upTo int64) int64 {
	s := l.locate(from, upTo)
	l.fsys.read.Store(0)
	if !l.Intact(s) {
		l.t.Fatalf("offsets %d to %d are not intact", from, upTo)
	}
	return l.fsys.read.Load()
}

func (l sharedLog) flip(offset int64) {
	s := l.locate(offset, offset+1)
	flipByte(l.t, l.fsys, s.segment.name(), s.at+100)
}

func TestReadersShareACheck(t *testing.T) {
	onSharedLog(t, func(t *testing.T, l sharedLog) {
		if got := l.cost(0, 500) + l.cost(500, 1000); got < l.Size() {
			t.Errorf("the first reader read %d of %d bytes", got, l.Size())
		}
		if got := l.cost(0, 1000); got != 0 {
			t.Errorf("the second reader read %d bytes", got)
		}
		if got := l.cost(7, 971); got > 3*sharedCheckBytes {
			t.Errorf("a reader with other boundaries read %d bytes", got)
		}
		time.Sleep(2 * checkLifetime)
		if l.reader.checks.Load() != nil {
			t.Error("an idle log keeps its checks")
		}
	})
}

func TestSimultaneousReadersShareACheck(t *testing.T) {
	onSharedLog(t, func(t *testing.T, l sharedLog) {
		var spans []*Span
		for range 8 {
			spans = append(spans, l.locate(0, 1000))
		}
		l.fsys.delay = time.Millisecond
		var readers sync.WaitGroup
		for _, s := range spans {
			readers.Go(func() {
				if !l.Intact(s) {
					t.Error("not intact")
				}
			})
		}
		readers.Wait()
		if got := l.fsys.read.Load(); got > l.Size()*5/4 {
			t.Errorf("read %d bytes for a log of %d", got, l.Size())
		}
	})
}

// TestSharedChecksHideNoOtherDamage damages offset 100 after the offsets 0 to 500 were checked. Each case returns a span
// that must fail.
func TestSharedChecksHideNoOtherDamage(t *testing.T) {
	for name, span := range map[string]func(l sharedLog) *Span{
		"the check has expired, although it was used": func(l sharedLog) *Span {
			time.Sleep(checkLifetime - 1)
			l.cost(0, 500)
			time.Sleep(time.Nanosecond)
			return l.locate(0, 500)
		},
		"a small span": func(l sharedLog) *Span { return l.locate(96, 104) },
		"beyond the check": func(l sharedLog) *Span {
			l.flip(500)
			return l.locate(200, 502)
		},
		"another check has failed there": func(l sharedLog) *Span {
			l.flip(700)
			l.Intact(l.locate(500, 1000))
			return l.locate(500, 1000)
		},
		"the scrubber has found it": func(l sharedLog) *Span {
			s := l.locate(0, 500)
			must.NoError(l.t, l.Scrub(0, 500, func(Scrubbed) error { return nil }))
			return s
		},
		"the span was truncated": func(l sharedLog) *Span {
			s := l.locate(0, 500)
			must.NoError(l.t, l.Truncate(50))
			return s
		},
		"other batches have taken the place": func(l sharedLog) *Span {
			must.NoError(l.t, l.Truncate(50))
			l.fill()
			l.flip(100)
			return l.locate(0, 500)
		},
	} {
		t.Run(name, func(t *testing.T) {
			onSharedLog(t, func(t *testing.T, l sharedLog) {
				l.cost(0, 500)
				l.flip(100)
				if l.Intact(span(l)) {
					t.Error("damage was approved")
				}
			})
		})
	}
}

func TestEvictionEndsASharedCheck(t *testing.T) {
	onBurst(t, 2, func(t *testing.T, b *burst) {
		b.growTo(0, 2)
		l := sharedLog{b.logs[0], t, &meteredFS{FS: b.fsys}}
		l.cost(0, l.End())
		b.growTo(0, 4, 0, 1)
		l.flip(0)
		if l.Intact(l.locate(0, l.End())) {
			t.Error("damage was approved")
		}
	})
}

// TestSharedChecksAgreeWithRead compares overlapping spans with Read, which shares nothing, around a damaged header.
func TestSharedChecksAgreeWithRead(t *testing.T) {
	for _, field := range []int64{7, 10, 15, 26} { // base offset, length, leader epoch, last offset delta
		onSharedLog(t, func(t *testing.T, l sharedLog) {
			damaged, random := l.locate(500, 501), rand.New(rand.NewPCG(1, uint64(field)))
			flipByte(t, l.fsys, damaged.segment.name(), damaged.at+field)
			for range 100 {
				from := 400 + random.Int64N(200)
				upTo := from + 1 + random.Int64N(100)
				damaged.segment.damage.Store(nil) // known damage would end the sharing
				s, err := l.Span(from, upTo, 1<<20, true)
				got := make([]byte, s.Size())
				if s != nil {
					_, err = s.ReadAt(got, 0)
					s.Release()
				}
				want, wantErr := l.Read(from, upTo, 1<<20, true)
				if !bytes.Equal(got, want) || errors.Is(err, ErrDamaged) != errors.Is(wantErr, ErrDamaged) {
					t.Fatalf("byte %d, offsets %d to %d: got %d bytes and %v, want %d and %v", field, from, upTo, len(got), err, len(want), wantErr)
				}
			}
		})
	}
}
