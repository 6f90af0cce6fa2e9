package conformance

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
)

const (
	// topicWindow is how many proposals a broker keeps in flight in one group.
	topicWindow = 8
	// checkpointEntries is how many large entries a broker writes between two snapshots.
	checkpointEntries = 32
	// topicPoll is how long a writer waits before it looks for a leader or an outcome again.
	topicPoll = 2 * time.Millisecond
)

// topicWriter proposes a group's entries in order, through whichever member leads. One goroutine writes at a time.
type topicWriter struct {
	group     *topicGroup
	committed atomic.Uint64 // the serial number up to which entries are known to be committed

	term    uint64
	base    uint64 // the last entry before term; an entry's sequence is its distance from base
	unsure  uint64 // the last entry of term whose outcome was unknown
	refusal error  // why the last proposal that was not committed failed
}

// write commits the entries up to the serial number last. When ctx ends, it waits for those in flight and returns nil.
func (w *topicWriter) write(ctx context.Context, last uint64) error {
	g := w.group
	at, moved := w.committed.Load(), time.Now()
	for at < last && ctx.Err() == nil && !g.broken.Load() {
		if err := errors.Join(w.attempt(ctx, last), g.cluster.crash(crashGrace), g.cluster.allLost()); err != nil {
			return err
		}
		if now := w.committed.Load(); now > at {
			at, moved = now, time.Now()
			continue
		}
		if time.Since(moved) > g.t.opts.Patience {
			return w.stuck()
		}
		wait(ctx, topicPoll)
	}
	return nil
}

func (w *topicWriter) stuck() error {
	if w.refusal == nil {
		return fmt.Errorf("no leader was ready for %s", w.group.t.opts.Patience)
	}
	return fmt.Errorf("nothing was committed for %s; the last error was: %w", w.group.t.opts.Patience, w.refusal)
}

// attempt proposes through the current leader, if there is one and no outcome in its term is unknown.
func (w *topicWriter) attempt(ctx context.Context, last uint64) error {
	leader, term := w.group.ready()
	if leader == nil || term < w.term {
		return nil
	}
	applied, committed := leader.applied().Serial, w.committed.Load()
	if term > w.term {
		if applied < committed {
			return fmt.Errorf("%d proposals were committed, but replica %d leads in term %d with %d", committed, leader.node.id, term, applied)
		}
		w.term, w.base, w.unsure = term, applied, 0
	}
	if committed = max(committed, applied); committed < w.unsure {
		return nil
	}
	w.committed.Store(committed)
	return w.pipeline(ctx, leader, last)
}

// pipeline keeps the window full until last is committed, a proposal fails or ctx ends.
func (w *topicWriter) pipeline(ctx context.Context, leader *topicMember, last uint64) error {
	t := w.group.t
	var window []<-chan consensus.Result
	going := true
	for oldest := w.committed.Load() + 1; ; oldest++ {
		for next := oldest + uint64(len(window)); going && ctx.Err() == nil && next <= last && len(window) < topicWindow; next++ {
			window = append(window, leader.client.Enqueue(w.group.content.proposal(next, w.term, next-w.base)))
		}
		if len(window) == 0 {
			return nil
		}
		select {
		case r := <-window[0]:
			going = w.took(oldest, r) && going
			window = window[1:]
		case <-time.After(t.opts.Patience):
			return fmt.Errorf("a proposal has no outcome after %s", t.opts.Patience)
		case <-t.ctx.Done():
			return t.ctx.Err()
		}
	}
}

// took records an entry's outcome, and reports whether it was committed.
func (w *topicWriter) took(serial uint64, r consensus.Result) bool {
	if r.Outcome == consensus.Committed {
		w.committed.Store(serial)
		return true
	}
	if r.Outcome == consensus.Unknown {
		w.unsure = serial
	}
	if !errors.Is(r.Err, consensus.ErrOutOfSequence) || w.refusal == nil { // that only follows another refusal
		w.refusal = r.Err
	}
	return false
}

// flood writes to g without pause and saves snapshots, in the background, until stop is called. Every voter must be live.
func (g *topicGroup) flood() (stop func()) {
	ctx, cancel := context.WithCancel(g.t.ctx)
	var flooding sync.WaitGroup
	var writeErr, saveErr error
	flooding.Go(func() { writeErr = g.writer.write(ctx, math.MaxUint64) })
	flooding.Go(func() {
		for saved := g.stable(); ctx.Err() == nil && saveErr == nil; wait(ctx, topicPoll) {
			if s := g.stable(); s.Serial >= saved.Serial+checkpointEntries {
				saved, saveErr = s, g.save(s)
			}
		}
	})
	g.running.Go(flooding.Wait)
	return func() {
		cancel()
		flooding.Wait()
		g.check(writeErr, "commit")
		g.check(saveErr, "save a snapshot")
	}
}

// commitLater starts to commit count more entries. The case calls done to learn whether that has finished.
func (g *topicGroup) commitLater(count int) (done func() bool) {
	finished := make(chan struct{})
	var err error
	g.running.Go(func() {
		defer close(finished)
		err = g.writer.write(g.t.ctx, g.writer.committed.Load()+uint64(count))
	})
	return func() bool {
		select {
		case <-finished:
			g.check(err, "commit")
			return true
		default:
			return false
		}
	}
}
