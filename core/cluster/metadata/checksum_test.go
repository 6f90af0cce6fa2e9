package metadata_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// history is a log as its proposers wrote it, with the image after each entry.
type history struct {
	*testing.T
	entries []consensus.Entry
	images  []*metadata.Image
}

// newHistory returns a log whose entries 3 to 5 carry checksums, and create the topics with those numbers.
func newHistory(t *testing.T) *history {
	h := &history{T: t, images: []*metadata.Image{metadata.Empty()}}
	h.add(consensus.Entry{Term: 1, Internal: true})
	h.propose(metadata.FeatureLevelRecord{Level: metadata.LowestServedLevel})
	for n := 3; n <= 5; n++ {
		h.propose(topic(n))
	}
	return h
}

func (h *history) last() *metadata.Image { return h.images[len(h.images)-1] }

func (h *history) add(e consensus.Entry) {
	h.Helper()
	d, gate := metadata.NewDelta(h.last()), h.last().Gate
	e.Index = h.last().Index + 1
	if err := d.Apply(&gate, e); err != nil {
		h.Fatal(err)
	}
	h.entries, h.images = append(h.entries, e), append(h.images, d.Image(e.Index, gate.Term, gate))
}

func (h *history) propose(records ...metadata.Record) {
	h.Helper()
	encoded, err := metadata.EncodeRecords(records)
	if err != nil {
		h.Fatal(err)
	}
	at := h.last()
	h.add(consensus.Entry{Term: at.Term, Data: consensus.Envelope{ExpectedTerm: at.Term, Sequence: at.Gate.Sequence + 1, Payload: at.Seal(encoded)}.Append(nil)})
}

func (h *history) snapshot(index int) []byte {
	var b bytes.Buffer
	if err := h.images[index].WriteSnapshot(&b); err != nil {
		h.Fatal(err)
	}
	return b.Bytes()
}

// told is a backend that delivers whatever the test says, in one batch.
type told struct {
	*consensustest.Fake
	meta     consensus.SnapshotMeta
	snapshot []byte
	entries  []consensus.Entry
	saves    int
}

func (b *told) Snapshot(context.Context, consensus.GroupID) (consensus.SnapshotMeta, io.ReadCloser, error) {
	if b.snapshot == nil {
		return b.meta, nil, consensus.ErrNoSnapshot
	}
	return b.meta, io.NopCloser(bytes.NewReader(b.snapshot)), nil
}

func (b *told) Subscribe(ctx context.Context, _ consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	if err := handle(consensus.Batch{Entries: b.entries[from-1:]}); err != nil {
		return err
	}
	<-ctx.Done()
	return ctx.Err()
}

func (b *told) SaveSnapshot(context.Context, consensus.GroupID, consensus.SnapshotMeta, io.Reader) error {
	b.saves++
	return nil
}

// load runs a loader until it rests. It must not end by itself.
func (b *told) load(t *testing.T, findings ...logchecksum.Stop) *metadata.Loader {
	b.Fake = consensustest.NewFake()
	cfg := metadata.LoaderConfig{BrokerID: 2, Findings: logchecksum.NewRegistry(logchecksum.Findings{Stops: findings})}
	l := metadata.NewLoader(b, consensus.Metadata, cfg, slog.New(slog.DiscardHandler))
	go func() {
		if err := l.Run(t.Context()); err != nil || t.Context().Err() == nil {
			t.Errorf("the loader has ended with %v", err)
		}
	}()
	synctest.Wait()
	return l
}

func wantStop(t *testing.T, l *metadata.Loader, index, applied uint64) {
	t.Helper()
	if stop, _ := l.Stopped(); stop.Index != index || l.Current().Index != applied {
		t.Errorf("applied %d with the stop %+v; want %d with a stop at %d", l.Current().Index, stop, applied, index)
	}
}

func TestWrongEntryIsNotApplied(t *testing.T) {
	for _, tt := range []struct {
		name string
		lie  func(log []consensus.Entry) // log[n] has index n+1
		stop uint64
	}{
		{"honest", func([]consensus.Entry) {}, 0},
		{"changed", func(log []consensus.Entry) {
			log[3].Data = bytes.Replace(log[3].Data, []byte("topic-4"), []byte("topic-9"), 1)
		}, 4},
		{"the first with a checksum is changed", func(log []consensus.Entry) { log[2].Data[len(log[2].Data)-1]++ }, 3},
		{"without its checksum", func(log []consensus.Entry) { log[3].Data = slices.Delete(log[3].Data, 17, 26) }, 4},
		{"without its envelope", func(log []consensus.Entry) { log[3].Data = log[3].Data[:5] }, 4},
		{"at another index", func(log []consensus.Entry) { log[3].Index++ }, 4},
		{"in an earlier term", func(log []consensus.Entry) { log[3].Term = 0 }, 4},
		// The gate voids the rest of the term, so only the next term's first proposal shows these.
		{"lost", func(log []consensus.Entry) { log[3].Data, log[3].Internal = nil, true }, 8},
		{"doubled", func(log []consensus.Entry) { log[4].Data = log[3].Data }, 8},
		{"reordered", func(log []consensus.Entry) { log[3].Data, log[4].Data = log[4].Data, log[3].Data }, 8},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHistory(t)
				h.add(consensus.Entry{Term: 1, Data: slices.Clone(h.entries[2].Data)}) // a repeated proposal
				h.add(consensus.Entry{Term: 2, Internal: true})
				h.propose(metadata.RemoveTopicRecord{ID: metadata.UUID{1, 3}})
				tt.lie(h.entries)
				l := (&told{entries: h.entries}).load(t)
				if tt.stop == 0 {
					wantStop(t, l, 0, 8)
					return
				}
				wantStop(t, l, tt.stop, tt.stop-1)
				if _, ok := l.Current().Topic("topic-3"); l.Lineage() != h.last().Lineage || !ok && tt.stop > 3 {
					t.Errorf("the lineage is %d, want %d; topic-3 exists: %t", l.Lineage(), h.last().Lineage, ok)
				}
			})
		})
	}
}

func TestSnapshotCarriesTheChecksum(t *testing.T) {
	fork := newHistory(t)
	fork.entries, fork.images = fork.entries[:3], fork.images[:4]
	fork.propose(topic(9))
	h := newHistory(t)
	for _, tt := range []struct {
		name          string
		content       []byte
		stop, applied uint64
	}{
		{"honest", h.snapshot(4), 0, 5},
		{"changed", bytes.Replace(h.snapshot(4), []byte("topic-4"), []byte("topic-9"), 1), 4, 0},
		{"cut short", h.snapshot(4)[:70], 4, 0},
		{"of another index", h.snapshot(3), 4, 0},
		{"of another history", fork.snapshot(4), 5, 4},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				meta := consensus.SnapshotMeta{Index: 4, Term: 1, Format: metadata.SnapshotFormat}
				wantStop(t, (&told{meta: meta, snapshot: tt.content, entries: h.entries}).load(t), tt.stop, tt.applied)
			})
		})
	}
}

// A backend that reports the damage itself has kept its contract, and the node replaces its replica.
func TestDamagedSnapshotIsNoMismatch(t *testing.T) {
	content := newHistory(t).snapshot(4)
	content[60]++
	_, err := metadata.ReadSnapshot(io.MultiReader(bytes.NewReader(content), failing{consensus.ErrSnapshotInvalid}))
	if _, mismatch := errors.AsType[*logchecksum.Mismatch](err); mismatch || !errors.Is(err, consensus.ErrSnapshotInvalid) {
		t.Errorf("got %v, want only the backend's error", err)
	}
}

type failing struct{ err error }

func (f failing) Read([]byte) (int, error) { return 0, f.err }

func TestStopLimitsAReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHistory(t)
		stop := logchecksum.Stop{Lineage: h.last().Lineage, Group: consensus.Metadata, Index: 5, Limit: 4}
		backend := &told{entries: h.entries}
		wantStop(t, backend.load(t, stop), 5, 4)
		backend.WantSnapshot(1)
		synctest.Wait()
		if backend.saves != 0 {
			t.Error("a stopped log was given a snapshot")
		}
		stop.Lineage++
		wantStop(t, (&told{entries: h.entries}).load(t, stop), 0, 5)
	})
}

func TestRestoreBeginsAnotherLineage(t *testing.T) {
	h := newHistory(t)
	before := h.last()
	restored, err := before.AheadOfLogs(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	h.images = append(h.images, restored)
	h.propose(topic(6))
	if restored.Lineage != 0 || h.last().Lineage == 0 || h.last().Lineage == before.Lineage {
		t.Errorf("the lineage goes from %d through %d to %d", before.Lineage, restored.Lineage, h.last().Lineage)
	}
}

func TestNoChecksumBelowItsLevel(t *testing.T) {
	h := &history{T: t, images: []*metadata.Image{metadata.Empty()}}
	h.add(consensus.Entry{Term: 1, Internal: true})
	h.propose(metadata.FeatureLevelRecord{Level: 5})
	h.propose(topic(1))
	if h.last().Checksum != 0 || !bytes.HasPrefix(h.snapshot(3), []byte("QUOMETA\x01")) {
		t.Errorf("the checksum is %d, and the snapshot begins with %q", h.last().Checksum, h.snapshot(3)[:8])
	}
}
