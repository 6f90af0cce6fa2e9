package conformance

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
)

// workload proposes commands as a broker would, and reports every outcome to the checks.
type workload struct {
	t          *trial
	cluster    *cluster
	sequences  *sequencer
	serials    atomic.Int64
	background sync.WaitGroup // goroutines that end with the trial's context
}

// command returns a new, unique command.
func (w *workload) command() string { return fmt.Sprintf("add %07d", w.serials.Add(1)) }

// propose proposes command through n in term and returns a channel for its result.
func (w *workload) propose(n *node, term uint64, command string) <-chan consensus.Result {
	results := make(chan consensus.Result, 1)
	c := n.client()
	if c == nil {
		results <- consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrUnavailable}
		return results
	}
	sequence, answer, err := w.sequences.enqueue(w.t.checks, c, n.id, term, command)
	if err != nil {
		results <- consensus.Result{Outcome: consensus.Rejected, Err: err}
		return results
	}
	w.background.Go(func() {
		var r consensus.Result
		select {
		case r = <-answer:
		case <-w.t.ctx.Done():
			r = consensus.Result{Err: w.t.ctx.Err()}
		}
		w.t.checks.result(command, r)
		w.sequences.took(term, sequence, command, r)
		results <- r
	})
	return results
}

// raw proposes with an explicit sequence, bypassing the sequencer.
func (w *workload) raw(n *node, p consensus.Proposal, command string) consensus.Result {
	w.t.checks.proposed(command, n.id, p.Term)
	p.Group = consensus.Metadata
	p.Data = consensus.Envelope{ExpectedTerm: p.Term, Sequence: p.Sequence, Payload: []byte(command)}.Append(nil)
	r := w.await(n.client().Enqueue(p))
	w.t.checks.result(command, r)
	return r
}

// await waits for the result of a proposal.
func (w *workload) await(results <-chan consensus.Result) consensus.Result {
	ctx, cancel := context.WithTimeout(w.t.ctx, w.t.opts.Patience)
	defer cancel()
	select {
	case r := <-results:
		return r
	case <-ctx.Done():
		w.t.giveUp("P3", "a proposal has no result after %s", w.t.opts.Patience)
		return consensus.Result{}
	}
}

// commit commits count commands, up to inflight at a time, across any leader changes. No command is proposed twice.
func (w *workload) commit(count, inflight int) {
	want := w.t.checks.count() + count
	progress, last := time.Now(), 0
	for {
		have := w.t.checks.count()
		if have >= want {
			return
		}
		if have > last {
			progress, last = time.Now(), have
		}
		if time.Since(progress) > w.t.opts.Patience {
			w.t.giveUp("P3", "nothing was committed for %s%s", w.t.opts.Patience, w.cluster.status())
		}
		n, at := w.cluster.leader()
		w.pipeline(n, at, want-have, inflight)
	}
}

// pipeline proposes count commands through n, stopping early if one is not committed.
func (w *workload) pipeline(n *node, at consensus.Leadership, count, inflight int) {
	var window []<-chan consensus.Result
	going := true
	for i := 0; going && i < count; i++ {
		window = append(window, w.propose(n, at.Term, w.command()))
		if len(window) == inflight {
			going = w.await(window[0]).Outcome == consensus.Committed
			window = window[1:]
		}
	}
	for _, results := range window {
		going = w.await(results).Outcome == consensus.Committed && going
	}
	if !going {
		w.t.pause(5 * time.Millisecond)
	}
}

// mustCommit is for single-replica clusters, which cannot lose their leader.
func (w *workload) mustCommit(results <-chan consensus.Result) {
	if r := w.await(results); r.Outcome != consensus.Committed {
		w.t.giveUp("P3", "a stable, ready leader answers %s: %v", r.Outcome, r.Err)
	}
}

// converge waits until every running node has applied everything that was COMMITTED. It times out only if a node
// stops making progress, however long the backlog.
func (w *workload) converge() {
	target := w.t.checks.highestCommitted()
	for _, n := range w.cluster.nodes {
		if !n.up() || n.removed {
			continue
		}
		reached := w.t.whileProgress(n.applied, func() bool {
			if n.applied() >= target {
				return true
			}
			if p := n.process(); p != nil && hasCrashed(p) && w.cluster.crash(crashGrace) != nil {
				w.t.abandon() // the crash is the finding
			}
			return false
		})
		missing, at := w.missing(n, target)
		if missing == "" {
			continue
		}
		if w.t.checks.hasDiverged(lifeOf(n)) {
			w.t.abandon() // its disk is not to blame
		}
		rule := "S1"
		if !reached && n.applied() < at && w.anyLogHas(at) {
			rule = "D1"
		}
		w.t.giveUp(rule, "%q was committed at %d, but is not delivered on replica %d%s", missing, at, n.id, w.cluster.status())
	}
}

// anyLogHas reports whether any log reaches up to index: if not, it was lost.
func (w *workload) anyLogHas(index uint64) bool {
	for _, n := range w.cluster.nodes {
		if c := n.client(); c != nil {
			ctx, cancel := context.WithTimeout(w.t.ctx, w.t.opts.Patience)
			s, err := c.Status(ctx, consensus.Metadata)
			cancel()
			if err != nil || s.LastIndex >= index {
				return true
			}
		}
	}
	return false
}

// missing returns a command that was COMMITTED at an index up to last but that n has not applied. It scans all
// commands, and blocks n while it does.
func (w *workload) missing(n *node, last uint64) (command string, index uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return w.t.checks.undelivered(n.state.Applied, last)
}

// start proposes in the background until stop is called, which returns how many
// proposals were committed.
func (w *workload) start(inflight int) (stop func() int) { return w.startPaced(inflight, 0) }

// startPaced is like start, but pauses after every proposal. Long runs need it because
// the kit remembers every command.
func (w *workload) startPaced(inflight int, pause time.Duration) (stop func() int) {
	ctx, cancel := context.WithCancel(w.t.ctx)
	done := make(chan int, 1)
	slots := make(chan struct{}, inflight)
	w.background.Go(func() {
		before := w.t.checks.count()
		for ctx.Err() == nil {
			n, at := w.cluster.ready()
			if n == nil {
				wait(ctx, 2*time.Millisecond)
				continue
			}
			select {
			case slots <- struct{}{}:
			case <-ctx.Done():
				continue
			}
			results := w.propose(n, at.Term, w.command())
			if pause > 0 {
				wait(ctx, pause)
			}
			w.background.Go(func() {
				if r := <-results; r.Outcome != consensus.Committed {
					wait(ctx, 5*time.Millisecond)
				}
				<-slots
			})
		}
		done <- w.t.checks.count() - before
	})
	return func() int {
		cancel()
		return <-done
	}
}

// advance waits until the background load has committed count more commands.
func (w *workload) advance(count int) {
	want := w.t.checks.count() + count
	w.cluster.eventually("P3", "the load makes progress", func() bool { return w.t.checks.count() >= want })
}

func wait(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
