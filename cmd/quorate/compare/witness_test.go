package compare

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
)

func TestWitness(t *testing.T) {
	for _, tt := range []struct {
		name      string
		indexes   []uint64 // reported for serials 1, 2, …
		delivered []uint64 // serials at the indexes 1, 2, …
		want      string
	}{
		{"correct", []uint64{1, 2}, []uint64{1, 2, 3}, ""},
		{"replaced", []uint64{1, 2}, []uint64{1, 3}, "lost 1, duplicated 0 and reordered 0"},
		{"one index reported twice", []uint64{1, 1}, []uint64{2}, "lost 1, duplicated 0 and reordered 0"},
		{"duplicated", []uint64{1, 3}, []uint64{1, 1, 2}, "lost 0, duplicated 1 and reordered 0"},
		{"reordered", []uint64{2, 1}, []uint64{2, 1}, "lost 0, duplicated 0 and reordered 1"},
	} {
		w := newWitness(1, 1)
		for i, index := range tt.indexes {
			w.answer(uint64(i+1), index)
		}
		for i, serial := range tt.delivered {
			w.replicas[0].add(consensus.Entry{Index: uint64(i + 1), Data: binary.BigEndian.AppendUint64(nil, serial)})
		}
		got, err := w.judge(t.Context())
		if err != nil || strings.TrimPrefix(got, "of 2 committed changes, replica 1 ") != tt.want {
			t.Errorf("%s: got %q, %v, want %q", tt.name, got, err, tt.want)
		}
	}
}

func TestInterruptIsNotAViolation(t *testing.T) {
	w := newWitness(1, 1)
	w.answer(1, 1)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if wrong, err := w.judge(ctx); wrong != "" || !errors.Is(err, context.Canceled) {
		t.Errorf("got %q, %v, want no violation and context.Canceled", wrong, err)
	}
}

func TestChangedData(t *testing.T) {
	w := newWitness(1, 1)
	data, _ := w.nextProposal(small)
	flipped := slices.Clone(data)
	flipped[small-1]++
	if !w.intact(consensus.Entry{Data: data}) || !w.intact(consensus.Entry{Internal: true}) {
		t.Error("a correct entry counts as changed")
	}
	for name, changed := range map[string][]byte{"one byte": flipped, "truncated": data[:small/2], "empty": nil} {
		if w.intact(consensus.Entry{Data: changed}) {
			t.Errorf("%s: the change was not noticed", name)
		}
	}
}

func TestReplicasDisagreeOnUnansweredProposals(t *testing.T) {
	w := newWitness(2, 1)
	for n := range w.replicas {
		w.replicas[n].add(consensus.Entry{Index: 1, Data: binary.BigEndian.AppendUint64(nil, uint64(n+1))})
	}
	if got := w.broken(); !strings.Contains(got, "delivered different entries") {
		t.Errorf("got %q, want a violation", got)
	}
}
