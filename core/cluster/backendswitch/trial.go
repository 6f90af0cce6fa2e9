package backendswitch

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/watched"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// healthInterval is the time between two looks at a backend on trial.
	healthInterval = 100 * time.Millisecond
	// proposalTimeout is how long a proposal may stay undecided before it is repeated.
	proposalTimeout = time.Second
	// handOverPatience is how long the new log's leader waits for the hand-over before it lets another try.
	handOverPatience = time.Second
)

// errResigned ends the trial of a leader that cannot begin the log, and cannot pass that task on.
var errResigned = errors.New("it leads without news of the hand-over, and cannot transfer leadership")

// progress is how far a member has come with the next generation.
type progress struct {
	Attempt uint64 `json:"attempt,omitempty"` // the next generation
	Probed  bool   `json:"probed,omitempty"`
	// Copied means that the new log has committed a copy that equals this member's image, and has a leader.
	Copied  bool   `json:"copied,omitempty"`
	Problem string `json:"problem,omitempty"`
}

// trial follows the next generation's log until it begins, and reports its progress. While this replica leads
// that log, the trial also writes the preamble.
type trial struct {
	next   *process
	l      *Log
	cancel func()
	over   chan struct{}
	err    error // valid after over; nil if the log has begun
	// relaying outlasts over, because the member may be slow to act on the outcome.
	relaying sync.WaitGroup
	// noticed is set once the member has seen over closed, so that it does not wait for it again.
	noticed bool
	// mayBegin is set once this node may have reported the copy, without which there is no hand-over. watch sets it.
	mayBegin atomic.Bool

	seen     watched.Value[*preamble]
	progress watched.Value[progress]
	image    []byte // the frozen image, once there is one; owned by watch
}

func startTrial(ctx context.Context, l *Log, p *process, first bool) *trial {
	ctx, cancel := context.WithCancel(ctx)
	t := &trial{next: p, l: l, cancel: cancel, over: make(chan struct{})}
	t.mayBegin.Store(!first)
	t.seen.Set(&preamble{})
	t.progress.Set(progress{Attempt: p.Number})
	go func() {
		defer close(t.over)
		if t.err = t.run(ctx); t.err != nil && ctx.Err() == nil {
			t.complain(t.err.Error())
		}
	}()
	return t
}

// stop ends the trial, but not its backend. t may be nil.
func (t *trial) stop() {
	if t != nil {
		t.cancel()
		<-t.over
		t.relaying.Wait()
	}
}

// relay wakes those who watch the Seat, until ctx ends.
func (t *trial) relay(ctx context.Context, backend consensus.Client) {
	for ctx.Err() == nil {
		_, moved := backend.LeaderFor(consensus.Metadata)
		_, progressed := t.progress.Get()
		t.l.leadership.Wake()
		select {
		case <-moved:
		case <-progressed:
		case <-ctx.Done():
		}
	}
}

// ended returns a channel that is closed when there is an outcome that begun has not seen yet. t may be nil.
func (t *trial) ended() <-chan struct{} {
	if t == nil || t.noticed {
		return nil
	}
	return t.over
}

// begun reports whether the log has taken over. The trial proposes nothing afterwards.
func (t *trial) begun() bool {
	t.noticed = closed(t.over)
	return t.noticed && t.err == nil
}

// failure returns the permanent failure that begun has seen, or nil.
func (t *trial) failure() error {
	if !t.noticed {
		return nil
	}
	return t.err
}

func (t *trial) run(ctx context.Context) error {
	select {
	case <-t.next.launched:
	case <-t.next.done:
		return fmt.Errorf("it does not start: %w", cmp.Or(t.next.err, consensus.ErrShuttingDown))
	case <-ctx.Done():
		return ctx.Err()
	}
	k := t.next.link.Load()
	t.relaying.Go(func() { t.relay(ctx, k.Client) })
	running, stop := until(ctx, t.next.done)
	var watching sync.WaitGroup
	var resigned bool
	watching.Go(func() {
		defer stop()
		resigned = t.watch(running, k.Client)
	})
	_, err := k.locate(running, func(p preamble) { t.seen.Set(&p) })
	stop()
	watching.Wait()
	if err != nil && closed(t.next.done) {
		return fmt.Errorf("it has failed: %w", cmp.Or(t.next.err, consensus.ErrShuttingDown))
	}
	if err != nil && resigned {
		return errResigned
	}
	if err == nil && !t.mayBegin.Load() && k.Describe().OnStore() {
		return errLeftOver
	}
	return err
}

// watch reports and writes until ctx ends, or until this replica has to resign. It continues after a problem, because
// the hand-over may have been committed already.
func (t *trial) watch(ctx context.Context, backend consensus.Client) (resigned bool) {
	tick := time.NewTicker(healthInterval)
	defer tick.Stop()
	waitingSince, blockedSince, turn := time.Now(), time.Now(), 0
	for ctx.Err() == nil {
		lead, moved := backend.LeaderFor(consensus.Metadata)
		seen, advanced := t.seen.Get()
		img, newer := t.l.image.Get()
		if img.Switch.Highest == t.next.Number && img.Switch.Step == metadata.Frozen && t.image == nil {
			t.serialize(img)
		}
		t.report(backend.Health(), lead, seen)
		caughtUp := lead.Role == consensus.LeaderReady && seen.gate.Term == lead.Term && seen.index >= lead.ReadyIndex
		switch {
		case !caughtUp || !seen.copied || img.Switch.Sealed(t.l.State().Current.Number):
			waitingSince, blockedSince = time.Now(), time.Now()
		case time.Since(waitingSince) >= handOverPatience:
			// Resigning would end a switch that is merely slow, so it waits until the controller must have decided.
			if err := t.yield(ctx, backend, turn); errors.Is(err, consensus.ErrUnsupported) && time.Since(blockedSince) > t.l.cfg.FreezeTimeout {
				return true
			}
			waitingSince, turn = time.Now(), turn+1
			continue
		}
		if caughtUp && img.Switch.Highest == t.next.Number && t.write(ctx, backend, seen, img, advanced) {
			continue
		}
		select {
		case <-moved:
		case <-advanced:
		case <-newer:
		case <-tick.C:
		case <-ctx.Done():
		}
	}
	return false
}

// yield passes the new log's leadership to the other voters in turn. This node's old backend may be out of
// order, in which case the others have seen a hand-over and wait for begin.
func (t *trial) yield(ctx context.Context, backend consensus.Client, turn int) error {
	voters := t.next.Members
	if len(voters) < 2 {
		return nil
	}
	self := slices.IndexFunc(voters, func(m consensus.Member) bool { return m.ReplicaID == t.l.cfg.ReplicaID })
	to := voters[(self+1+turn%(len(voters)-1))%len(voters)]
	ctx, cancel := context.WithTimeout(ctx, proposalTimeout)
	defer cancel()
	err := backend.TransferLeadership(ctx, consensus.Metadata, to.ReplicaID)
	if err != nil {
		t.l.log.Debug("the next consensus backend keeps its leader", "error", err)
	}
	return err
}

func (t *trial) serialize(frozen *metadata.Image) {
	image, err := copyOf(frozen)
	if err != nil {
		t.complain(fmt.Sprintf("the metadata cannot be copied: %v", err))
		return
	}
	t.image = image
}

func (t *trial) report(health consensus.Health, lead consensus.Leadership, seen *preamble) {
	up := health.State == "running" || health.State == "slow"
	switch {
	case health.LastExit != "":
		t.complain("its process exited: " + health.LastExit)
	case health.StoreProblem != "":
		t.complain("it cannot use its store: " + health.StoreProblem)
	case !up:
		t.complain("its process is in the state " + health.State)
	}
	equal := seen.copied && bytes.Equal(seen.parts, t.image)
	if seen.copied && t.image != nil && !equal {
		t.complain("the copy in its log differs from this node's metadata")
	}
	working := up && lead.Leader != consensus.NoLeader
	if working && equal {
		t.mayBegin.Store(true)
	}
	t.update(func(p *progress) { p.Probed, p.Copied = working && seen.probed, working && equal })
}

// complain reports the first problem of an attempt.
func (t *trial) complain(problem string) {
	t.update(func(p *progress) {
		if p.Problem == "" {
			p.Problem = shorten(problem)
			t.l.log.Warn("the next consensus backend has a problem", "backend", t.next.Backend, "generation", t.next.Number, "problem", problem)
		}
	})
}

// update is called by one goroutine at a time.
func (t *trial) update(change func(*progress)) {
	before, _ := t.progress.Get()
	after := before
	change(&after)
	if after != before {
		t.progress.Set(after)
		t.l.reported.Wake()
	}
}

// write proposes the next entry of the preamble and waits for it. It returns false if none is due.
func (t *trial) write(ctx context.Context, backend consensus.Client, seen *preamble, img *metadata.Image, advanced <-chan struct{}) bool {
	ctx, cancel := context.WithTimeout(ctx, proposalTimeout)
	defer cancel()
	data, err := t.due(ctx, backend, seen, img)
	if err == nil && data == nil {
		return false
	}
	if err == nil {
		envelope := consensus.Envelope{ExpectedTerm: seen.gate.Term, Sequence: seen.gate.Sequence + 1, Payload: data}
		result := backend.Propose(ctx, consensus.Proposal{Group: consensus.Metadata, Term: envelope.ExpectedTerm, Sequence: envelope.Sequence, Data: envelope.Append(nil)})
		if result.Outcome == consensus.Rejected {
			err = result.Err
		}
	}
	if errors.Is(err, consensus.ErrUnsupported) || errors.Is(err, consensus.ErrTooLarge) {
		t.complain(err.Error())
	}
	if err != nil { // the controller gives up if that lasts
		t.l.log.Debug("the next consensus backend refused an entry", "error", err)
		sleep.For(ctx, retryPause)
		return true
	}
	select {
	case <-advanced:
	case <-ctx.Done():
	}
	return true
}

// due returns the payload that the log needs next, or nil.
func (t *trial) due(ctx context.Context, backend consensus.Client, seen *preamble, img *metadata.Image) ([]byte, error) {
	switch step := img.Switch.Step; {
	case step == metadata.Prepared && !seen.probed:
		return payload(kindProbe, nil), addLearners(ctx, backend, img.Switch.Members)
	case step == metadata.Frozen && seen.probed && !seen.copied && t.image != nil:
		return seen.nextOfCopy(t.image), nil
	case step == metadata.HandedOver && seen.copied:
		return beginPayload(img)
	default:
		return nil, nil
	}
}

// addLearners adds the members that did not bootstrap the log.
func addLearners(ctx context.Context, backend consensus.Client, members []consensus.Member) error {
	for _, m := range members {
		if m.Role == consensus.Voter {
			continue
		}
		now, err := backend.Members(ctx, consensus.Metadata)
		if err == nil && !includes(now.Members, m.ReplicaID) {
			_, err = backend.ChangeMembers(ctx, consensus.Metadata, now.ConfigIndex, []consensus.Change{{Op: consensus.AddLearner, Member: m}})
		}
		if err != nil {
			return fmt.Errorf("add the learner of node %d: %w", m.BrokerID, err)
		}
	}
	return nil
}
