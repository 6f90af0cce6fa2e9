package logchecksum

import (
	"testing"

	"github.com/quorate/quorate/consensus"
)

// Sums and lineages are stored, and compared between releases.
func TestValuesNeverChange(t *testing.T) {
	digest := Digest(0).Add([]byte("12345")).Add([]byte("6789"))
	got := [...]uint64{uint64(digest), uint64(Sum(0).Next(digest)), uint64(NewLineage("founding", 4)), At(1, 2, 3, 4).State}
	if want := [...]uint64{0xe3069283, 0xd0f376fea9b8c1a9, 0x9b04c3f2422b1644, 0x6202ae83fada1f4c}; got != want {
		t.Errorf("got %#x, want %#x", got, want)
	}
}

// trailOf returns the trail of a replica that has applied the entries from first to last, and differs from fork on.
func trailOf(first, last, fork uint64) *Trail {
	trail := new(Trail)
	for index := first; index <= last; index++ {
		sum := Sum(index)
		if fork != 0 && index >= fork {
			sum++
		}
		trail.Add(At(index, sum))
	}
	return trail
}

func TestCompare(t *testing.T) {
	for _, tt := range []struct {
		name       string
		own, other *Trail
		heads, all Comparison // with the other's heads, and with all its points
	}{
		{"level", trailOf(1, 100, 0), trailOf(1, 100, 0), Comparison{0, 100}, Comparison{0, 100}},
		{"the other is ahead", trailOf(1, 100, 0), trailOf(1, 105, 0), Comparison{0, 96}, Comparison{0, 100}},
		{"the other is far behind", trailOf(1, 100_000, 0), trailOf(1, 5000, 0), Comparison{0, 4864}, Comparison{0, 4864}},
		{"one has started from a snapshot", trailOf(99, 100, 0), trailOf(1, 90, 0), Comparison{}, Comparison{}},
		{"empty", new(Trail), trailOf(1, 5, 0), Comparison{}, Comparison{}},
		{"the last entry differs", trailOf(1, 100, 0), trailOf(1, 100, 100), Comparison{100, 96}, Comparison{100, 99}},
		{"an earlier entry differs", trailOf(1, 100, 0), trailOf(1, 100, 40), Comparison{96, 0}, Comparison{40, 39}},
		{"a fork long ago", trailOf(1, 100_000, 0), trailOf(1, 5000, 1000), Comparison{4096, 0}, Comparison{1024, 768}},
	} {
		if got := tt.own.Compare(tt.other.Heads()); got != tt.heads {
			t.Errorf("%s: the heads give %+v, want %+v", tt.name, got, tt.heads)
		}
		if got := tt.own.Compare(tt.other.Points()); got != tt.all {
			t.Errorf("%s: all points give %+v, want %+v", tt.name, got, tt.all)
		}
	}
}

func TestFirstFindingsStay(t *testing.T) {
	r := NewRegistry(Findings{})
	before, changed := r.Current(), r.Changed()
	for _, n := range []uint64{7, 5} {
		r.Add(Stop{Lineage: 1, Group: consensus.Metadata, Index: n})
		r.AddSuspects([]Suspect{{Lineage: 1, Group: 2, From: int64(n)}})
	}
	<-changed
	stop, _ := r.Current().Stop(1, consensus.Metadata)
	suspect, _ := r.Current().Suspect([16]byte{}, 0)
	if stop.Index != 7 || suspect.From != 7 || len(before.Stops) != 0 {
		t.Errorf("got %+v, and the earlier findings are %+v", r.Current(), before)
	}
	if _, ok := r.Current().Stop(2, consensus.Metadata); ok {
		t.Error("the stop applies to another lineage")
	}
}
