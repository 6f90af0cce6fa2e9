package controller

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// maxProposalBytes keeps a proposal within a size that every backend handles well. It is also the
	// size at which a round is full.
	maxProposalBytes = 512<<10 - 64
	// maxStepBytes bounds the records that must commit together. A step may get its own
	// proposal, and every backend accepts up to 1 MiB (rule P7), envelope included.
	maxStepBytes = 1<<20 - 64
	// overloadPause is the delay before retrying an overloaded backend.
	overloadPause = 10 * time.Millisecond
	// resolvePause is how long to watch for a proposal with an unknown outcome before repeating it
	// with the same term and sequence.
	resolvePause = time.Second
)

// errLost means that a proposal is certainly not in the log and never will be.
var errLost = errors.New("the proposal was not committed")

// flight is the outcome of a round's proposals.
type flight struct {
	indexes []uint64 // for each committed proposal, an index at which it is visible
	// held is how long the backend refused proposals.
	held time.Duration
	// err is why the next proposal is not committed: errLost, or the error that left its outcome
	// unknown.
	err error
}

// propose submits the proposals in order, each once the previous one is committed and visible.
func (t *term) propose(ctx context.Context, sequence uint64, payloads [][]byte) flight {
	var f flight
	defer t.c.proposing.End()
	for _, payload := range payloads {
		t.c.proposing.Begin()
		t.c.uncommitted.Store(&proposed{t.number, time.Now()})
		index, err := t.settle(ctx, sequence, t.c.images.Current().Seal(payload), &f.held)
		if err != nil {
			f.err = err
			return f
		}
		t.c.uncommitted.Store(nil)
		f.indexes = append(f.indexes, index)
		sequence++
	}
	return f
}

// settle makes one proposal and returns when the log has decided it. Only the log is authoritative;
// the backend's answer is a hint. While the outcome is unknown the proposal is repeated under the
// same (term, sequence): the gate admits it once, however often it is appended. Time spent waiting
// for an overloaded backend is added to held.
func (t *term) settle(ctx context.Context, sequence uint64, payload []byte, held *time.Duration) (uint64, error) {
	envelope := consensus.Envelope{ExpectedTerm: t.number, Sequence: sequence, Payload: payload}
	p := consensus.Proposal{Group: consensus.Metadata, Term: t.number, Sequence: sequence, Data: envelope.Append(nil)}
	for sent := false; ; {
		result := t.c.client.Propose(ctx, p)
		switch {
		case sent || result.Outcome != consensus.Rejected:
		case errors.Is(result.Err, consensus.ErrOverloaded):
			*held += t.pushedBack(ctx)
			if ctx.Err() == nil {
				continue
			}
			return 0, fmt.Errorf("%w: %w", errLost, ctx.Err())
		default:
			t.c.log.Info("proposal refused", "term", t.number, "sequence", sequence, "error", result.Err)
			return 0, fmt.Errorf("%w: %w", errLost, result.Err)
		}
		if !sent && result.Outcome == consensus.Unknown {
			t.c.log.Warn("proposal outcome is unknown; watching the log for it", "term", t.number, "sequence", sequence, "error", result.Err)
		}
		sent = true
		index, decided, err := t.resolve(ctx, sequence, result.Outcome == consensus.Committed)
		if decided && err == nil && t.pressure.ease() {
			t.c.log.Info("the consensus backend is accepting proposals again", "term", t.number, "held", *held)
		}
		if decided {
			return index, err
		}
	}
}

// pushedBack pauses before an overloaded backend is retried and returns the time waited.
func (t *term) pushedBack(ctx context.Context) time.Duration {
	begun := time.Now()
	if t.pressure.note(begun) {
		t.c.log.Warn("the consensus backend is refusing proposals; throttling clients", "term", t.number)
	}
	sleep.For(ctx, overloadPause)
	return time.Since(begun)
}

// resolve waits for a proposal to appear in the log. The wait is bounded unless the proposal is
// known to be committed.
func (t *term) resolve(ctx context.Context, sequence uint64, committed bool) (index uint64, decided bool, err error) {
	watch, cancel := ctx, context.CancelFunc(func() {})
	if !committed {
		watch, cancel = context.WithTimeout(ctx, resolvePause)
	}
	defer cancel()
	index, outcome, err := t.c.images.Resolve(watch, t.number, sequence)
	switch {
	case outcome == consensus.Committed:
		return index, true, nil
	case outcome == consensus.Rejected:
		return 0, true, fmt.Errorf("%w: term %d is over", errLost, t.number)
	case ctx.Err() == nil && watch.Err() != nil:
		return 0, false, nil
	default:
		return 0, true, err
	}
}
