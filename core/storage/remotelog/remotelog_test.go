package remotelog

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"path"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// slowStore records the reads.
type slowStore struct {
	objectstore.Memory
	latency time.Duration
	mu      sync.Mutex
	reads   []string
}

func (s *slowStore) ReadAt(ctx context.Context, name string, p []byte, at int64) error {
	s.mu.Lock()
	s.reads = append(s.reads, path.Base(name))
	thrashes := len(s.reads) > 10_000
	s.mu.Unlock()
	if thrashes {
		return errors.New("the readers keep evicting each other's downloads")
	}
	time.Sleep(s.latency)
	return s.Memory.ReadAt(ctx, name, p, at)
}

func batchAt(offset int64, valueBytes int) []byte {
	b := record.NewBuilder()
	b.Add(offset, nil, make([]byte, valueBytes))
	batch := record.Batch(b.Bytes())
	batch.SetBaseOffset(offset)
	batch.SetLeaderEpoch(7)
	return batch
}

var longTransaction = producer.AbortedTransaction{ProducerID: 5, First: 0, Last: 1000, LastStable: 1001}

// upload writes chunks of two blocks with one record each, and returns their chain and trailers.
func upload(t testing.TB, s objectstore.Store, partition int32, chunks int64, valueBytes int) (c Chain, all []*Trailer) {
	c.Folder = Folder([16]byte{1}, partition)
	for i := range chunks {
		end := 2*i + 2
		next := &Trailer{
			Folder: c.Folder, Name: Name{End: end, Version: i}.String(), Base: end - 2, End: end,
			Aborted: []producer.AbortedTransaction{longTransaction}, Producers: []byte("state"),
		}
		if i > 0 {
			next.Continue(all[i-1], 4)
		}
		must.NoError(t, Upload(t.Context(), s, next, func(from int64) ([]byte, error) {
			if from == end {
				return nil, nil
			}
			return batchAt(from, valueBytes), nil
		}))
		c.Head, all = next.Ref, append(all, next)
	}
	return c, all
}

type signal chan struct{}

func (s signal) Downloaded() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// read asks again only when it is told to, so a lost notification is a deadlock.
func read(r *Reader, c Chain, from, upTo int64) (*Excerpt, error) {
	for ready := make(signal, 1); ; <-ready {
		if x, err := r.Read(c, Query{From: from, UpTo: upTo, MinOne: true}, ready); !errors.Is(err, ErrPending) {
			return x, err
		}
	}
}

func runReader(t *testing.T, s *slowStore, cacheBytes int64) *Reader {
	s.reads, s.latency = nil, 50*time.Millisecond
	r, done := NewReader(s, cacheBytes, 10), make(chan struct{})
	go func() { r.Run(t.Context()); close(done) }()
	t.Cleanup(func() { <-done })
	return r
}

// Released versions must stay readable, so these bytes never change.
func TestTrailerFormat(t *testing.T) {
	const golden = "04662f02638c0100283c8c01880e8a0e060802023a8c01880e02f8f7f7ff1f020a00d00fd20f0a7374617465020e0402026102040014e807010c0202627a1014287a1618000000443d0d4e3f51554f5449455201"
	want := &Trailer{
		Folder: "f/", Entry: Entry{Ref{"c", 70, 0}, 20, 30, 70, 900, 901}, Birth: 3, Start: 4, Gaps: true,
		Blocks: []Block{{End: 29, Size: 70, MaxTime: 900, Records: true, CRC: 0xfffefdfc}}, Aborted: []producer.AbortedTransaction{longTransaction},
		Producers: []byte("state"), Epochs: []Epoch{{7, 2}},
		Pages: []Entry{{Ref{"a", 1, 2}, 0, 10, 500, -1, 6}}, Chunks: []Entry{{Ref{"b", 61, 8}, 10, 20, 61, 11, 12}},
	}
	encoded := want.encode()
	if got := hex.EncodeToString(encoded); got != golden {
		t.Errorf("got %s", got)
	}
	want.TrailerBytes = int64(len(encoded))
	got, err := Inspect(bytes.NewReader(append(make([]byte, 70), encoded...)), 70+want.TrailerBytes)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}

func TestNames(t *testing.T) {
	const text = "00000000000000000012-3-4-000000000000000a-ffffffffffffffff.chunk"
	if got, ok := ParseName(text); !ok || got != (Name{12, 3, 4, 10, 1<<64 - 1}) {
		t.Errorf("got %+v, %t", got, ok)
	}
	for _, other := range []string{"", text + ".bak", text[1:], "copy-" + text} {
		if _, ok := ParseName(other); ok {
			t.Errorf("%q passes for a chunk", other)
		}
	}
}

func TestEveryDamagedByteIsFound(t *testing.T) {
	var s objectstore.Memory
	c, _ := upload(t, &s, 0, 6, 3)
	chunk := make([]byte, c.Head.DataBytes+c.Head.TrailerBytes)
	must.NoError(t, s.ReadAt(t.Context(), c.Folder+c.Head.Name, chunk, 0))
	check := func(b []byte) error {
		trailer, err := Inspect(bytes.NewReader(b), int64(len(b)))
		if err != nil {
			return err
		}
		return trailer.Verify(bytes.NewReader(b))
	}
	must.NoError(t, check(chunk))
	for i := range chunk {
		for _, damaged := range [][]byte{slices.Concat(chunk[:i], []byte{chunk[i] ^ 1}, chunk[i+1:]), chunk[:i], chunk[i+1:]} {
			if err := check(damaged); !errors.Is(err, ErrDamaged) {
				t.Fatalf("byte %d: got %v", i, err)
			}
		}
	}
	must.NoError(t, s.Put(t.Context(), "other/"+c.Head.Name, bytes.NewReader(chunk)))
	if _, err := Load(t.Context(), &s, "other/", c.Head); !errors.Is(err, ErrDamaged) {
		t.Errorf("under another name: got %v", err)
	}
}

func TestUploadRefusesBatchesThatDoNotFit(t *testing.T) {
	for name, offsets := range map[string][]int64{"overlap": {9, 10, 11}, "gap": {11}, "repeat": {10, 10, 11}, "short": {10}, "long": {10, 11, 12}} {
		var s objectstore.Memory
		err := Upload(t.Context(), &s, &Trailer{Name: "c", Base: 10, End: 12, Start: 10}, func(int64) (b []byte, _ error) {
			if len(offsets) > 0 {
				b, offsets = batchAt(offsets[0], 1), offsets[1:]
			}
			return b, nil
		})
		if err == nil || len(s.Objects("")) > 0 {
			t.Errorf("%s: got %v and %v", name, err, s.Objects(""))
		}
	}
}

// However many chunks follow, and wherever a transaction ends, a read takes three trailers and a block (KAFKA-16780).
func TestReadSearchesNoLaterChunks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s slowStore
		c, all := upload(t, &s, 0, 100, 1)
		x, err := read(runReader(t, &s, 1<<20), c, 11, 12)
		must.NoError(t, err)
		synctest.Wait()
		want := []string{all[99].Name, all[7].Name, all[5].Name, all[5].Name}
		if !slices.Equal(s.reads, want) || !bytes.Equal(x.Batches, batchAt(11, 1)) || !slices.Contains(x.Aborted, longTransaction) {
			t.Errorf("got %+v after the reads %v, want %v", x, s.reads, want)
		}
		if lines := len(all[99].Pages) + len(all[99].Chunks); lines != 24+3 {
			t.Errorf("the catalog has %d lines, want 27", lines)
		}
	})
}

func TestPastAbortedCrossesChunks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &slowStore{}
		c, _ := upload(t, s, 0, 3, 1)
		r := runReader(t, s, 1<<20)
		next, err := r.PastAborted(c, 1)
		for ; errors.Is(err, ErrPending); next, err = r.PastAborted(c, 1) {
			time.Sleep(s.latency)
		}
		if next != longTransaction.Last+1 || err != nil {
			t.Errorf("got %d, %v; want the offset after the marker", next, err)
		}
	})
}

func TestReadAheadCrossesChunks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s slowStore
		c, _ := upload(t, &s, 0, 40, 1)
		r, began := runReader(t, &s, 1<<20), time.Now()
		for offset := range int64(80) {
			x, err := read(r, c, offset, 80)
			must.NoError(t, err)
			x.Release()
		}
		if trips := time.Since(began) / s.latency; len(s.reads) != 120 || trips > 60 {
			t.Errorf("%d reads took %d round trips, want 120 in at most 60", len(s.reads), trips)
		}
	})
}

// Far more readers than fit into the cache all finish, and the memory stays within its budget (KAFKA-19763).
func TestManyReadersShareBoundedMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const cacheBytes, valueBytes = 200 << 10, 20 << 10
		var s slowStore
		var chains []Chain
		for p := range int32(60) {
			c, _ := upload(t, &s, p, 6, valueBytes)
			chains = append(chains, c)
		}
		r, held := runReader(t, &s, cacheBytes), make(chan struct{}, cacheBytes/valueBytes)
		var readers sync.WaitGroup
		for _, c := range chains {
			readers.Go(func() {
				for offset := range int64(12) {
					x, err := read(r, c, offset, 12)
					if err != nil || !bytes.Equal(x.Batches, batchAt(offset, valueBytes)) || len(held) == cap(held) {
						t.Errorf("offset %d of %s, with %d blocks in use: %v", offset, c.Folder, len(held), err)
						return
					}
					held <- struct{}{}
					time.Sleep(3 * time.Second) // a slow client
					<-held
					x.Release()
				}
			})
		}
		readers.Wait()
		time.Sleep(2 * idleTime)
		synctest.Wait()
		if r.blocks.bytes+r.trailers.bytes != 0 {
			t.Errorf("an idle reader keeps %d and %d bytes", r.blocks.bytes, r.trailers.bytes)
		}
	})
}

func TestBlockLargerThanTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s slowStore
		c, _ := upload(t, &s, 0, 2, 200<<10)
		r := runReader(t, &s, 100<<10)
		for offset := range int64(4) {
			x, err := read(r, c, offset, 4)
			must.NoError(t, err)
			if x.End != offset+1 {
				t.Errorf("offset %d: the excerpt ends at %d", offset, x.End)
			}
			x.Release()
		}
	})
}

func FuzzTrailer(f *testing.F) {
	_, all := upload(f, new(objectstore.Memory), 0, 6, 1)
	encoded := all[5].encode()
	f.Add(encoded[:len(encoded)-footerBytes])
	f.Fuzz(func(t *testing.T, body []byte) {
		if first, ok := decodeTrailer(body); ok {
			encoded := first.encode()
			if second, _ := decodeTrailer(encoded[:len(encoded)-footerBytes]); !cmp.Equal(first, second) {
				t.Errorf("%+v becomes %+v", first, second)
			}
		}
	})
}
