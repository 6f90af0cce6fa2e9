package loglet

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// diary is a Partition that notes what it is asked to do. Every byte counts as a record.
type diary struct {
	mu         sync.Mutex
	end        int64
	calls      []string
	syncErr    error
	restoreErr error
}

func (d *diary) note(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.calls = append(d.calls, fmt.Sprintf(format, args...))
}

// want checks the calls since the last check.
func (d *diary) want(t *testing.T, calls ...string) {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	if !slices.Equal(d.calls, calls) {
		t.Errorf("the partition was asked to %q, want %q", d.calls, calls)
	}
	d.calls = nil
}

func (d *diary) Restore(end int64) error {
	d.end = end
	d.note("restore %d", end)
	return d.restoreErr
}

func (d *diary) Commit(batches []byte) (int64, error) {
	d.end += int64(len(batches))
	d.note("commit %s", batches)
	return d.end, nil
}

func (d *diary) Cut(end int64, terms int32, _ bool) error {
	d.note("cut %d in %d", end, terms)
	return nil
}

func (d *diary) MoveStart(offset int64, index uint64) error {
	d.note("start %d at %d", offset, index)
	return nil
}

func (d *diary) Sync(_ context.Context, end int64) error {
	d.note("sync %d", end)
	return d.syncErr
}

func (d *diary) Salvage(batches []byte) error {
	d.note("salvage %s", batches)
	return nil
}

func (d *diary) Copy() election.Copy { return election.Copy{End: d.end} }

func (d *diary) Settled() int64   { return 0 }
func (d *diary) Committed() int64 { return d.end }
func (d *diary) Settle(end int64) { d.note("settle %d", end) }
func (d *diary) Show(v View)      { d.note("show %d leads in %d", v.Leader, v.Terms) }

// recorder is a Backend whose proposals the test decides.
type recorder struct {
	Backend

	mu        sync.Mutex
	proposals []consensus.Proposal
	results   []chan consensus.Result
	snapshots []uint64
	saveErr   error
}

func (r *recorder) Enqueue(p consensus.Proposal) <-chan consensus.Result {
	r.mu.Lock()
	defer r.mu.Unlock()
	p.Data = slices.Clone(p.Data)
	r.proposals, r.results = append(r.proposals, p), append(r.results, make(chan consensus.Result, 1))
	return r.results[len(r.results)-1]
}

func (r *recorder) SaveSnapshot(_ context.Context, _ consensus.GroupID, m consensus.SnapshotMeta, _ io.Reader) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.saveErr == nil {
		r.snapshots = append(r.snapshots, m.Index)
	}
	return r.saveErr
}

// decide answers the nth proposal, counted from 0.
func (r *recorder) decide(n int, outcome consensus.Outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results[n] <- consensus.Result{Outcome: outcome}
}

func (r *recorder) wantSequences(t *testing.T, want ...uint64) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	var got []uint64
	for _, p := range r.proposals {
		got = append(got, p.Sequence)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("proposed sequences %v, want %v", got, want)
	}
}

// entry returns what a leader proposes in a term, as it is delivered in that term.
func entry(index, term, sequence uint64, ops ...op) consensus.Entry {
	d := newDraft(term, sequence, 0)
	for _, o := range ops {
		d.add(o)
	}
	return consensus.Entry{Index: index, Term: term, Data: d.data}
}

func noop(index, term uint64) consensus.Entry {
	return consensus.Entry{Index: index, Term: term, Internal: true}
}

func appendOf(slot uint32, data string) op { return op{opAppend, slot, []byte(data)} }

// machineWith returns a machine whose slots 1 to n joined at offset 10.
func machineWith(t testing.TB, n int) (*machine, []*diary) {
	t.Helper()
	m, diaries := newMachine(), make([]*diary, n)
	for i := range diaries {
		m.known, diaries[i] = m.known+1, &diary{}
		if _, err := m.change(Change{Slot: metadata.Slot{Stage: metadata.Carried, Number: m.known, Offset: 10}, Partition: diaries[i]}); err != nil {
			t.Fatal(err)
		}
		diaries[i].calls = nil
	}
	return m, diaries
}

func mustApply(t *testing.T, m *machine, entries ...consensus.Entry) {
	t.Helper()
	for _, e := range entries {
		if err := m.apply(e); err != nil {
			t.Fatal(err)
		}
	}
}
