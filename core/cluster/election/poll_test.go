package election

import (
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/quorate/quorate/core/cluster/metadata"
)

type (
	ids    = []int32
	copies = map[int32]Copy
)

// stage is how long an election has waited.
type stage int

const (
	fresh stage = iota
	settled
	never
)

func at(end int64, risk LossRisk) Copy { return Copy{LastEpoch: 4, End: end, LossRisk: risk} }

func TestDecide(t *testing.T) {
	empty := Copy{LastEpoch: -1, LossRisk: Truncated}
	tests := []struct {
		name     string
		isr, elr ids
		copies   copies
		silent   ids   // live, but without a report
		from     stage // the first at which it is decided
		want     Result
	}{
		{"an intact member leads alone", ids{3}, ids{2}, copies{3: at(9, None)}, nil, fresh, Result{3, ids{3}, ids{2}, false}},
		{"a log that continues an emptied one", ids{3}, nil, copies{1: {4, 9, 7, Crashed}, 2: empty, 3: {-1, 7, 7, Unsynced}}, nil, fresh, Result{1, ids{1}, ids{3}, false}},
		{"an eligible replica leads alone", ids{3}, ids{2}, copies{1: at(5, None), 2: at(9, None)}, nil, settled, Result{2, ids{2}, ids{3}, false}},
		{"a replica that is no candidate does not", ids{3}, ids{2}, copies{1: at(9, None)}, nil, never, Result{}},
		{"a member that has lost records stops being a candidate", ids{3}, ids{2}, copies{2: at(9, None), 3: empty}, nil, fresh, Result{2, ids{2}, nil, false}},
		{"an older copy waits for the other candidate", ids{3}, ids{2}, copies{1: at(5, None), 3: at(7, RolledBack)}, nil, never, Result{}},
		{"two crashed members confirm each other", ids{1, 2, 3}, nil, copies{1: at(7, Crashed), 2: at(9, Crashed)}, nil, fresh, Result{2, ids{2}, ids{1, 3}, false}},
		{"equal logs stay in sync", ids{1, 2, 3}, nil, copies{2: at(9, Crashed), 3: at(9, Crashed)}, nil, fresh, Result{2, ids{2, 3}, ids{1}, false}},
		{"a live replica is heard first", ids{1, 2, 3}, nil, copies{2: at(9, Crashed), 3: at(9, Crashed)}, ids{1}, settled, Result{2, ids{2, 3}, ids{1}, false}},
		{"a crashed member never leads alone", ids{3}, ids{2}, copies{3: at(9, Crashed)}, nil, never, Result{}},
		{"a replica that is no candidate does not confirm it", ids{3}, ids{2}, copies{1: at(9, None), 3: at(9, Crashed)}, nil, never, Result{}},
		{"nor does a candidate that has lost records", ids{3}, ids{2}, copies{2: empty, 3: at(9, Crashed)}, nil, never, Result{}},
		{"a crashed eligible replica waits for a member that hangs", ids{3}, ids{2}, copies{1: at(5, None), 2: at(9, Crashed)}, ids{3}, never, Result{}},
		{"an unsynced member never leads alone", ids{3}, ids{2}, copies{3: at(9, Unsynced)}, nil, never, Result{}},
		{"two unsynced members wait for the third", ids{1, 2, 3}, nil, copies{1: at(7, Unsynced), 3: at(9, Unsynced)}, nil, never, Result{}},
		{"even if it is no candidate", ids{3}, ids{1}, copies{1: at(7, Unsynced), 3: at(9, Unsynced)}, nil, never, Result{}},
		{"the best of all unsynced copies leads", ids{3}, ids{1}, copies{1: at(7, Unsynced), 2: at(5, Unsynced), 3: at(9, Unsynced)}, nil, fresh, Result{3, ids{3}, ids{1}, false}},
		{"the only candidate waits for what it may have lost", ids{3}, nil, copies{1: at(5, None), 3: at(9, Crashed)}, nil, never, Result{}},
		{"a log that contains the candidate's outranks it", ids{3}, nil, copies{1: at(9, Crashed), 2: at(5, None), 3: at(7, Crashed)}, nil, fresh, Result{1, ids{1}, ids{3}, false}},
		{"another replica's high watermark proves a loss", ids{3}, ids{2}, copies{1: {5, 8, 8, None}, 3: at(7, None)}, nil, never, Result{}},
		{"one from before an unclean election does not", ids{3}, nil, copies{1: {1, 8, 8, None}, 3: at(7, None)}, nil, fresh, Result{3, ids{3}, nil, false}},
		{"without a good candidate all replicas are awaited", ids{3}, nil, copies{1: at(5, None), 3: empty}, nil, never, Result{}},
		{"and then the most complete one leads", ids{3}, nil, copies{1: at(5, None), 2: at(8, None), 3: empty}, nil, fresh, Result{2, ids{2}, nil, true}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p := Poll{
				Partition: &metadata.Partition{Replicas: ids{1, 2, 3}, ISR: tt.isr, ELR: tt.elr, UncleanEpoch: 2},
				Live:      slices.AppendSeq(tt.silent, maps.Keys(tt.copies)), Copies: tt.copies,
			}
			wantDecision(t, p, tt.from, tt.want)
		})
	}
}

func wantDecision(t *testing.T, p Poll, from stage, want Result) {
	t.Helper()
	for now := range never {
		p.Settled = now == settled
		got, decided := p.Decide()
		if decided != (now >= from) {
			t.Fatalf("at stage %d: got %+v, %t", now, got, decided)
		}
		if d := cmp.Diff(want, got); decided && d != "" {
			t.Errorf("at stage %d (-want +got):\n%s", now, d)
		}
	}
}

func TestDecideAfterARecovery(t *testing.T) {
	for name, tt := range map[string]struct {
		elr, leftOut ids
		from         stage
	}{
		"the survivor has nothing to wait for": {nil, ids{1, 2}, settled},
		"a replica has returned since":         {nil, ids{1}, never},
		"the recovery has kept a candidate":    {ids{2}, ids{1, 2}, never},
	} {
		t.Run(name, func(t *testing.T) {
			partition := &metadata.Partition{Replicas: ids{1, 2, 3}, ISR: ids{3}, ELR: tt.elr}
			p := Poll{Partition: partition, Live: ids{3}, Copies: copies{3: at(9, Unsynced)}, LeftOut: tt.leftOut}
			wantDecision(t, p, tt.from, Result{Leader: 3, ISR: ids{3}})
		})
	}
}

func TestSubstitute(t *testing.T) {
	for name, tt := range map[string]struct {
		elr    ids
		copies copies
		want   Result
	}{
		"an intact candidate":                 {ids{2}, copies{1: at(5, None), 2: at(8, None), 3: at(9, None)}, Result{2, ids{2, 3}, nil, false}},
		"a crashed one with the leader's log": {ids{2}, copies{2: at(9, Crashed), 3: at(9, None)}, Result{2, ids{2, 3}, nil, false}},
		"the better of two crashed ones":      {ids{1, 2}, copies{1: at(7, Crashed), 2: at(8, Crashed), 3: at(9, None)}, Result{2, ids{2, 3}, ids{1}, false}},
		"not a crashed one alone":             {ids{2}, copies{1: at(5, None), 2: at(8, Crashed), 3: at(9, None)}, Result{3, ids{3}, ids{2}, false}},
		"not one below the high watermark":    {ids{2}, copies{2: at(8, None), 3: {4, 9, 9, None}}, Result{3, ids{3}, nil, false}},
		"not a replica that is no candidate":  {nil, copies{2: at(9, None), 3: at(9, None)}, Result{3, ids{3}, nil, false}},
	} {
		p := Poll{Partition: &metadata.Partition{Replicas: ids{1, 2, 3}, ISR: ids{3}, ELR: tt.elr}, Live: slices.Sorted(maps.Keys(tt.copies)), Copies: tt.copies}
		first, _ := p.Decide()
		got, replaced := p.Substitute(first, ids{1, 2})
		if diff := cmp.Diff(tt.want, got); diff != "" || replaced != (got.Leader != 3) {
			t.Errorf("%s: replaced = %t (-want +got):\n%s", name, replaced, diff)
		}
	}
}

func TestSalvagePicksTheMostCompleteCopy(t *testing.T) {
	for name, pair := range map[string][2]Copy{
		"longer":                      {at(5, None), at(9, RolledBack)},
		"of a later epoch":            {at(9, None), {LastEpoch: 5, End: 7}},
		"emptied by retention":        {at(9, None), {LastEpoch: -1, End: 20}},
		"with more committed records": {{LastEpoch: 5, End: 7}, {LastEpoch: 4, End: 9, HighWatermark: 9}},
	} {
		p := Poll{Partition: &metadata.Partition{Replicas: ids{1, 2, 3}, ISR: ids{3}}, Live: ids{1, 2}, Copies: copies{1: pair[0]}}
		if got, ok := p.Salvage(); ok {
			t.Errorf("%s: got %+v before broker 2 has reported", name, got)
		}
		p.Copies[2] = pair[1]
		if got, _ := p.Salvage(); got.Leader != 2 || !got.Unproven {
			t.Errorf("%s: got %+v, want an unproven leader 2", name, got)
		}
	}
}
