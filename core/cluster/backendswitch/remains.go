package backendswitch

import (
	"bytes"
	"errors"
	"io"

	"github.com/quorate/quorate/consensus"
)

// ErrNotBegun is returned for a log that has not taken over from its predecessor, as far as this replica knows.
var ErrNotBegun = errors.New("this metadata log has not taken over from the previous backend")

// remains is the stopped counterpart of link.
type remains struct {
	consensus.Remains
	origin origin
	start  *preamble // nil if the backend has a snapshot
}

// SuccessorRemains is like Successor, for a stopped replica. Begin counts even if it is not known to be
// committed, because it is proposed only after the hand-over. Closing the result closes r.
func SuccessorRemains(r consensus.Remains) (consensus.Remains, error) {
	stored, content, err := r.Snapshot()
	if err == nil {
		o, err := originOf(stored, content)
		return remains{Remains: r, origin: o}, err
	}
	if !errors.Is(err, consensus.ErrNoSnapshot) {
		return nil, err
	}
	var p preamble
	for !p.begun {
		entries, err := r.Read(p.index + 1)
		if err != nil {
			return nil, err
		}
		if len(entries) == 0 {
			return nil, ErrNotBegun
		}
		if err := p.read(entries); err != nil {
			return nil, err
		}
	}
	return remains{Remains: r, origin: p.origin, start: &p}, nil
}

// Extent implements consensus.Remains.
func (r remains) Extent() consensus.Extent {
	e, o := r.Remains.Extent(), r.origin
	return consensus.Extent{
		Term: o.term + e.Term, LastIndex: o.index + e.LastIndex, LastTerm: o.term + e.LastTerm,
		Committed: o.index + e.Committed, SnapshotIndex: o.index + e.SnapshotIndex,
	}
}

// Snapshot implements consensus.Remains.
func (r remains) Snapshot() (consensus.SnapshotMeta, io.ReadCloser, error) {
	if r.start != nil {
		m, image, err := r.start.snapshot()
		return m, io.NopCloser(bytes.NewReader(image)), err
	}
	m, content, err := r.Remains.Snapshot()
	return r.origin.snapshot(m), content, err
}

// Read implements consensus.Remains.
func (r remains) Read(from uint64) ([]consensus.Entry, error) {
	if from <= r.origin.index {
		return nil, consensus.ErrCompacted
	}
	entries, err := r.Remains.Read(from - r.origin.index)
	return r.origin.entries(entries), err
}
