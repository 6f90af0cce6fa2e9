package seglog

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/quorate/quorate/consensus/sdk/directbuffer"
)

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(b)
	return b
}

// recordingFile notes the range of each write, and fails the one whose number is failAt.
type recordingFile struct {
	File
	content []byte
	writes  [][2]int64
	failAt  int
}

func (f *recordingFile) WriteAt(p []byte, off int64) (int, error) {
	f.writes = append(f.writes, [2]int64{off, off + int64(len(p))})
	if len(f.writes) == f.failAt {
		return 0, errDisk
	}
	f.content = put(f.content, off, p)
	return len(p), nil
}

func TestBlockWriterSeparatesSharedBlocks(t *testing.T) {
	for name, want := range map[string][][2]int64{
		"within a block":       {{13, 17}},
		"two partial blocks":   {{13, 20}, {20, 27}},
		"whole blocks between": {{13, 20}, {20, 40}, {40, 41}},
		"exactly the buffer":   {{10, 40}, {40, 50}},
		"several buffers":      {{19, 20}, {20, 50}, {50, 90}, {90, 110}, {110, 115}},
	} {
		from, to := want[0][0], want[len(want)-1][1]
		data := randomBytes(int(to - from))
		for failAt := range len(want) + 1 {
			f := &recordingFile{failAt: failAt}
			w := newBlockWriter(f, new(directWriter), from, 10, make([]byte, 0, 40))
			w.add(data[:3])
			w.add(data[3:])
			err := w.finish()
			if failAt == 0 && (err != nil || !slices.Equal(f.writes, want) || !bytes.Equal(f.content[from:], data)) {
				t.Errorf("%s: wrote %x as %v with error %v, want %x as %v", name, f.content, f.writes, err, data, want)
			}
			if failAt > 0 && (!errors.Is(err, errDisk) || len(f.writes) != failAt) {
				t.Errorf("%s: write %d fails: wrote %v with error %v", name, failAt, f.writes, err)
			}
		}
	}
}

// However a batch is written, the file holds the plain sequence of records that every release reads.
func TestLargeAndSmallWritesHaveOneFormat(t *testing.T) {
	for name, prepare := range map[string]func(*testing.T, *directWriter){
		"as the system allows":  func(*testing.T, *directWriter) {},
		"without direct writes": func(_ *testing.T, d *directWriter) { d.tried = true },
		"without huge pages": func(t *testing.T, _ *directWriter) {
			for b := directbuffer.Buffers.GetPage(); b != nil; b = directbuffer.Buffers.GetPage() {
				t.Cleanup(func() { directbuffer.Buffers.Put(b) })
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := DefaultConfig()
			cfg.CacheBytes = 0
			l := mustOpen(t, t.TempDir(), cfg, OS())
			prepare(t, &l.direct)
			lent, want := directbuffer.Buffers.Lent(), appendSegmentHeader(nil, 1)
			for i, size := range []int{10, 200_000, 1 << 20, 0, 5000, 100_000, 5 << 20, 1} {
				r := record{synced: uint32(len(want)), kind: kindEntry, group: 1, index: uint64(i + 1), term: 1, data: randomBytes(size)}
				want = appendRecord(want, 1, &r)
				mustAppend(t, l, Write{Group: 1, Entries: []Entry{{Index: r.index, Term: 1, Data: r.data}}})
				if got, err := l.Entries(1, r.index, r.index+1, 1); err != nil || !bytes.Equal(got[0].Data, r.data) {
					t.Fatalf("entry %d is not read back: %v", r.index, err)
				}
			}
			got, err := os.ReadFile(l.path(l.active.name))
			if err != nil || !bytes.Equal(got, resize(want, max(int64(len(got)), l.end+int64(len(terminator))))) {
				t.Errorf("the file is not its records followed by zeros: %v", err)
			}
			if kept := directbuffer.Buffers.Lent() - lent; kept != 0 {
				t.Errorf("%d buffers were not returned", kept)
			}
		})
	}
}

func TestFirstWriteToABlockFillsIt(t *testing.T) {
	l := &Log{block: 100, end: 150, filled: 450}
	for end, want := range map[int64]int64{190: 0, 200: 0, 201: 99, 399: 1, 400: 0, 420: 30, 460: 0} {
		if got := l.fillBlock(end); got != want {
			t.Errorf("a write up to %d gets %d zeros, want %d", end, got, want)
		}
	}
}

func sized(index uint64, size int) Write {
	return Write{Group: 1, Entries: []Entry{{Index: index, Term: 1, Data: randomBytes(size)}}}
}

// Reads fill the page cache with a file's old content, which direct writes must replace.
func TestLargeWritesToReusedFiles(t *testing.T) {
	cfg := DefaultConfig()
	cfg.SegmentBytes, cfg.CacheBytes = 1<<20, 0
	l := mustOpen(t, t.TempDir(), cfg, OS())
	for index := uint64(1); index <= 40; index++ {
		w := sized(index, int(index%3*150_000+index))
		if index > 2 {
			w.Mark = &Mark{Index: index - 2, Term: 1, CompactedIndex: index - 2, CompactedTerm: 1}
		}
		mustAppend(t, l, w)
		if index%20 == 0 {
			l.Close()
			l = mustOpen(t, l.dir, cfg, OS())
		}
		if got, err := l.Entries(1, index, index+1, 1); err != nil || !bytes.Equal(got[0].Data, w.Entries[0].Data) {
			t.Fatalf("entry %d is not read back: %v", index, err)
		}
	}
}
