package stored

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/consensus"
)

// Read asks the store only for entries that the view has. Otherwise the caller waits for the next head.
func (g *group) Read(from uint64, maxBytes int) ([]consensus.Entry, uint64, <-chan struct{}, error) {
	if from > g.view.seen().last+1 { // this replica may just be behind
		_, err := g.refresh(g.life)
		if g.hasNoLogYet(err) {
			return nil, 0, nil, fmt.Errorf("%w: %w", consensus.ErrAheadOfLog, err)
		}
		if err != nil {
			return nil, 0, nil, forHost(err)
		}
	}
	h, changed := g.view.head.Get()
	switch {
	case from > h.last+1:
		return nil, 0, nil, consensus.StoreLost.Wrap(fmt.Errorf("%w: %w of the log %s from %d on", consensus.ErrAheadOfLog, errLost, g.log.name(), h.last+1))
	case from > h.last:
		return nil, h.last, changed, nil
	case from < h.first:
		return nil, 0, nil, consensus.ErrCompacted
	}
	entries, err := g.log.entriesFrom(g.life, h, from)
	if err != nil {
		return nil, 0, nil, g.failedRead(from, err)
	}
	if open := g.gap.Load(); open != nil && open.index == from {
		g.gap.CompareAndSwap(open, nil)
	}
	n, size := 1, len(entries[0].Data)
	for n < len(entries) && size+len(entries[n].Data) <= maxBytes {
		size += len(entries[n].Data)
		n++
	}
	return entries[:n:n], h.last, changed, nil
}

// gap is an entry whose chunk is missing or damaged, although the log needs it.
type gap struct {
	index uint64
	why   error
}

// failedRead returns the host's error for an entry that could not be read, and records a gap.
func (g *group) failedRead(index uint64, err error) error {
	missing := errors.Is(err, ErrMissing)
	if !missing && !errors.Is(err, errDamaged) && !errors.Is(err, errFormat) {
		return unreachable(err)
	}
	h, refreshErr := g.refresh(g.life)
	if refreshErr != nil {
		return forHost(refreshErr)
	}
	if index <= h.snapshot { // usually, the leader has just trimmed the log
		return consensus.ErrCompacted
	}
	if !errors.Is(err, errFormat) {
		// This is no loss yet: a replica that has applied the entry can cover it with a snapshot.
		err = consensus.StoreDamaged.Wrap(fmt.Errorf("cannot read entry %d of the log %s: %w", index, g.log.name(), err))
	}
	g.gap.Store(&gap{index: index, why: err})
	return unreachable(err)
}

// gapProblem returns why the host cannot read on, if a gap is the reason. The replica must not lead meanwhile.
func (g *group) gapProblem() error {
	if open := g.gap.Load(); open != nil && open.index > g.view.seen().snapshot {
		return open.why
	}
	return nil
}

// ReadIndex asks the store every time, because this replica may have been deposed without knowing it (rule R1).
func (g *group) ReadIndex(ctx context.Context) (index, term uint64, _ error) {
	h, err := g.refresh(ctx)
	if err != nil {
		return 0, 0, forHost(err)
	}
	return h.last, h.term, nil
}
