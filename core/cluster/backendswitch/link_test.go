package backendswitch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// successor is the real log of generation 1, whose predecessor handed over at index 100 of term 7.
type successor struct {
	*consensustest.Fake
	t      *testing.T
	sealed *metadata.Image
	image  []byte
}

func newSuccessor(t *testing.T) *successor {
	var records []metadata.Record
	for n := range 3000 { // enough for two parts
		records = append(records, metadata.TopicRecord{Name: fmt.Sprint(strings.Repeat("t", 200), n), ID: metadata.UUID{1, byte(n), byte(n >> 8)}})
	}
	frozen := apply(t, metadata.Empty(), append(records, metadata.SwitchRecord{Highest: 1, Step: metadata.Frozen})...)
	image, err := copyOf(frozen)
	if err != nil || len(image) <= partBytes {
		t.Fatalf("the copy has %d bytes: %v", len(image), err)
	}
	sealed := apply(t, frozen, metadata.SwitchRecord{Highest: 1, Step: metadata.HandedOver})
	s := &successor{consensustest.NewFake(), t, metadata.NewDelta(sealed).Image(100, 7, consensus.Gate{Term: 7, Sequence: 9}), image}
	s.Elect(1)
	s.append(payload(kindProbe, nil))
	return s
}

func (s *successor) seen() (p preamble) {
	if err := p.read(s.Cluster().Entries()); err != nil {
		s.t.Fatal(err)
	}
	return p
}

func propose(t *testing.T, log consensus.Client, after consensus.Gate, data []byte) consensus.Result {
	envelope := consensus.Envelope{ExpectedTerm: after.Term, Sequence: after.Sequence + 1, Payload: data}
	return log.Propose(t.Context(), consensus.Proposal{Group: consensus.Metadata, Term: after.Term, Sequence: envelope.Sequence, Data: envelope.Append(nil)})
}

func (s *successor) append(data []byte) {
	if r := propose(s.t, s, s.seen().gate, data); r.Outcome != consensus.Committed {
		s.t.Fatal(r.Err)
	}
}

// begin completes the preamble, with an election in the middle of the copy.
func (s *successor) begin() {
	for p := s.seen(); !p.copied; p = s.seen() {
		s.append(p.nextOfCopy(s.image))
		if len(p.parts) == 0 {
			s.Elect(2)
		}
	}
	data, err := beginPayload(s.sealed)
	if err != nil {
		s.t.Fatal(err)
	}
	s.append(data)
}

func follow(t *testing.T, log consensus.Client) *metadata.Loader {
	l := metadata.NewLoader(log, consensus.Metadata, metadata.DefaultLoaderConfig(), slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	go func() {
		if err := l.Run(ctx); err != nil {
			t.Error(err)
		}
	}()
	synctest.Wait()
	return l
}

func TestSuccessorContinuesItsPredecessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSuccessor(t)
		log := Successor(s)
		images := follow(t, log)
		if lead, _ := log.LeaderFor(consensus.Metadata); lead.Leader != consensus.NoLeader || images.Current().Index != 0 {
			t.Fatalf("before begin: %+v at index %d, want no leader and no image", lead, images.Current().Index)
		}
		s.begin()
		synctest.Wait()
		img := images.Current()
		if img.Index != 107 || img.Gate != (consensus.Gate{Term: 9, Sequence: 3}) || img.Switch.Step != metadata.Begun || !img.SameRecords(s.sealed) {
			t.Fatalf("after begin: index %d, gate %+v, %+v", img.Index, img.Gate, img.Switch)
		}
		if lead, _ := log.LeaderFor(consensus.Metadata); lead.Term != 9 || lead.ReadyIndex != 107 {
			t.Errorf("got %+v, want term 9 to be ready at begin", lead)
		}
		data, _ := metadata.EncodeRecords([]metadata.Record{metadata.TopicRecord{Name: "later", ID: metadata.UUID{2}}})
		if r := propose(t, log, s.sealed.Gate, data); !errors.Is(r.Err, consensus.ErrTermMismatch) {
			t.Errorf("the old controller's proposal: %+v", r)
		}
		if r := propose(t, log, img.Gate, data); r.Index != 108 {
			t.Errorf("the new controller's proposal: %+v", r)
		}
		synctest.Wait()
		img = images.Current()

		same := func(what string, got *metadata.Image, err error) {
			t.Helper()
			if err != nil || got.Index != 108 || got.Gate != img.Gate || !got.SameRecords(img) {
				t.Errorf("%s differs: %v", what, err)
			}
		}
		for _, source := range []string{"the preamble", "a snapshot"} {
			same("a restart from "+source, follow(t, Successor(s)).Current(), nil)
			r, err := SuccessorRemains(stopped{s})
			if err != nil {
				t.Fatal(err)
			}
			salvaged, err := metadata.Salvage(r)
			same("a salvage from "+source, salvaged, err)
			s.WantSnapshot(1)
			synctest.Wait()
			if err := s.Compact(8); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestNoSnapshotBeforeBegin(t *testing.T) {
	s := newSuccessor(t)
	if _, err := SuccessorRemains(stopped{s}); !errors.Is(err, ErrNotBegun) {
		t.Errorf("salvage before begin: got %v", err)
	}
	s.begin()
	log := Successor(s)
	if err := log.Subscribe(t.Context(), consensus.Metadata, 100, nil); !errors.Is(err, consensus.ErrCompacted) {
		t.Errorf("the hand-over's index: got %v, want it compacted", err)
	}
	err := log.SaveSnapshot(t.Context(), consensus.Metadata, consensus.SnapshotMeta{Index: 106, Term: 9}, bytes.NewReader(nil))
	if !errors.Is(err, consensus.ErrSnapshotStale) {
		t.Errorf("a snapshot within the preamble: got %v", err)
	}
}

func TestDamagedPreamble(t *testing.T) {
	for name, write := range map[string]func(*successor) []byte{
		"a changed part": func(s *successor) []byte {
			s.append(payload(kindPart, s.image[:partBytes]))
			s.append(payload(kindPart, bytes.ToUpper(s.image[partBytes:])))
			return new(s.seen()).nextOfCopy(s.image)
		},
		"begin without a copy": func(s *successor) []byte { data, _ := beginPayload(s.sealed); return data },
		"an unknown kind":      func(*successor) []byte { return payload(99, nil) },
	} {
		s := newSuccessor(t)
		s.append(write(s))
		if _, _, err := Successor(s).Snapshot(t.Context(), consensus.Metadata); err == nil || !strings.Contains(err.Error(), "of the new metadata log") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

// stopped reads a fake as consensus.Remains.
type stopped struct{ s *successor }

func (stopped) Extent() consensus.Extent { return consensus.Extent{} }
func (stopped) Close() error             { return nil }

func (r stopped) Snapshot() (consensus.SnapshotMeta, io.ReadCloser, error) {
	return r.s.Snapshot(r.s.t.Context(), consensus.Metadata)
}

func (r stopped) Read(from uint64) ([]consensus.Entry, error) {
	return r.s.Cluster().Entries()[from-1:], nil
}
