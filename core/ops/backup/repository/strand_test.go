package repository

import (
	"bytes"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/test/must"
)

// write stores the point under a number, without the cost of Save.
func (s *sample) write(number int) {
	s.point.ID = fmt.Sprintf("%08d-%s", number, s.point.Time.UTC().Format(timeLayout))
	var content bytes.Buffer
	must.NoError(s.t, s.point.encode(&content), s.put(s.t.Context(), pointFolder+s.point.ID+".point", content.Bytes()))
}

// The survey must agree with a check of each chain by itself, because Prune deletes every chunk that it overlooks.
func TestSurveyAgreesWithEachChain(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		s := newSample(t, "one")
		chains := []Chain{*s.chain()}
		for n := range rapid.IntRange(1, 12).Draw(rt, "points") {
			if rapid.IntRange(0, 5).Draw(rt, "fork") == 0 {
				*s.chain() = rapid.SampledFrom(chains).Draw(rt, "base")
			}
			s.chain().Start = min(s.chain().End, s.chain().Start+rapid.Int64Range(0, 2).Draw(rt, "expired"))
			for range rapid.IntRange(0, 2).Draw(rt, "chunks") {
				s.extend(batchAt(s.chain().End))
			}
			s.write(n + 3)
			chains = append(chains, *s.chain())
		}
		entries, err := s.Entries(t.Context())
		must.NoError(t, err)
		stored := s.store.Objects(chunkFolder)
		lost, unused, damaged := rapid.SampledFrom(stored).Draw(rt, "lost").Name, map[string]bool{}, map[string]bool{}
		for _, o := range stored {
			unused[o.Name] = true
		}
		for _, e := range entries {
			p, err := s.Load(t.Context(), e)
			must.NoError(t, err)
			chunks, err := s.Chunks(t.Context(), p.Topics[0].Partitions[0].Chain)
			must.NoError(t, err)
			for _, c := range chunks {
				delete(unused, s.chain().Folder+c.Name)
				damaged[e.ID] = damaged[e.ID] || s.chain().Folder+c.Name == lost
			}
		}
		if out, err := s.Prune(t.Context(), nil, time.Time{}, 0); err != nil || out.Chunks != int64(len(unused)) {
			rt.Fatalf("would prune %+v, %v; want %v", out, err, unused)
		}
		must.NoError(t, s.delete(t.Context(), lost))
		report, err := s.List(t.Context(), "")
		must.NoError(t, err)
		for _, p := range report.Points {
			if p.Damaged != damaged[p.ID] || slices.Contains(slices.Collect(maps.Values(damaged)), true) != (len(report.Faults) == 1) {
				rt.Fatalf("without %s, got %+v and %q", lost, p, report.Faults)
			}
		}
	})
}

func TestReadsGrowWithThePoints(t *testing.T) {
	for name, retained := range map[string]int64{"everything is retained": 1000, "retention moves the start": 20} {
		s := newSample(t, "one")
		const points = 300
		for n := 3; n <= points; n++ {
			s.chain().Start = max(0, s.chain().End-retained)
			s.extend(batchAt(s.chain().End))
			s.write(n)
		}
		store := s.on(&picky{})
		_, err := s.Verify(t.Context(), func(int) {})
		verify := store.reads.Swap(0)
		_, failed := s.Prune(t.Context(), nil, time.Time{}, 0)
		// Verify reads each point, and the trailer and the batches of its chunk.
		if prune := store.reads.Load(); err != nil || failed != nil || verify > 3*points+points/10 || prune > points+points/10 {
			t.Errorf("%s: verify took %d reads and prune %d, with the errors %v and %v", name, verify, prune, err, failed)
		}
	}
}

// At 1000 partitions and 720 points, and with the collector's headroom, this keeps prune under 512 MB.
func TestSurveyKeepsLittleForEachChain(t *testing.T) {
	const partitions, points, limit = 100, 720, 200
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	s, before := &survey{uses: map[string][]use{}}, heap()
	for n := range int64(points) {
		topic := &Topic{}
		for p := range partitions {
			head := remotelog.Ref{Name: fmt.Sprintf("%020d-%016x-%026d.chunk", n, 1, p)}
			topic.Partitions = append(topic.Partitions, Partition{Folder: topic.Folder(p), End: n + 1, Head: head})
		}
		s.include(&Point{Topics: []*Topic{topic}}, &Summary{})
	}
	if each := (heap() - before) / (partitions * points); each > limit || len(s.uses) != partitions {
		t.Errorf("keeps %d bytes for each chain", each)
	}
}
